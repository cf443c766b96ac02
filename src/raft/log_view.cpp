// log_view.cpp: see log_view.hpp. The preconditions are checked even in release builds:
// breaking one of them would write a wrong log (style guide 6.8).
#include "raft/log_view.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/mutant.hpp"

namespace raftcs::raft {

TermAt LogView::term(Index index) const {
  if (RCS_MUTANT("LR-06") && index != base_.index && !holds(index))
    return {TermAt::Kind::known, Term()};
  if (index < base_.index) return {TermAt::Kind::compacted, Term()};
  if (index == base_.index) return {TermAt::Kind::known, base_.term};
  if (index > last()) return {TermAt::Kind::unavailable, Term()};
  return {TermAt::Kind::known, at(index).term};
}

LogPosition LogView::last_at_or_below(Index index, Term term) const {
  const Index top = std::min(index, last());
  if (top <= base_.index) return base_;
  const auto end = entries_.begin() + static_cast<std::ptrdiff_t>(top - base_.index);
  const auto above = std::partition_point(entries_.begin(), end,
                                          [&](const Entry& e) { return e.term <= term; });
  if (above == entries_.begin()) return base_;
  const Entry& e = *(above - 1);
  return {e.index, e.term, e.time};
}

void LogView::append(Entry entry) {
  RCS_CHECK(entry.index == last().next());
  RCS_CHECK(entry.term >= last_term());
  sums_.push_back((sums_.empty() ? base_sum_ : sums_.back()) + entry.payload.size());
  memory_bytes_ += entry.payload.size();
  entries_.push_back(std::move(entry));
}

void LogView::truncate_from(Index from) {
  RCS_CHECK(from > released_);
  while (!entries_.empty() && last() >= from) {
    memory_bytes_ -= entries_.back().payload.size();
    sums_.pop_back();
    entries_.pop_back();
  }
}

void LogView::compact_to(Index to) {
  RCS_CHECK(to >= base_.index && to <= last());
  while (!entries_.empty() && base_.index < to) {
    const Entry& e = entries_.front();
    if (e.index > released_) memory_bytes_ -= e.payload.size();
    base_ = {e.index, e.term, e.time};
    base_sum_ = sums_.front();
    sums_.pop_front();
    entries_.pop_front();
  }
  released_ = std::max(released_, base_.index);
}

void LogView::reset(const LogPosition& base) {
  entries_.clear();
  sums_.clear();
  base_ = base;
  released_ = base.index;
  memory_bytes_ = 0;
}

void LogView::release(Index to, uint64_t kept_bytes) {
  while (released_ < to && memory_bytes_ > kept_bytes) {
    Entry& e = entries_[static_cast<size_t>(released_ - base_.index)];
    memory_bytes_ -= e.payload.size();
    if (e.type != EntryType::config) e.payload = Bytes();
    ++released_;
  }
}

void LogView::note_released(uint64_t bytes) {
  RCS_CHECK(released_.next() == last());
  sums_.back() += bytes - memory_bytes_;
  memory_bytes_ = 0;
  ++released_;
}

uint64_t LogView::sum_to(Index index) const {
  index = std::min(index, last());
  return index <= base_.index ? base_sum_ : sums_[static_cast<size_t>(index - base_.index - 1)];
}

bool LogView::has(const Entry& entry) const {
  const Entry& ours = at(entry.index);
  if (entry.index > released_ || ours.type == EntryType::config) return ours == entry;
  return ours.term == entry.term && ours.type == entry.type && ours.time == entry.time &&
         bytes_of(entry.index) == entry.payload.size();
}

std::vector<Entry> LogView::slice(Index from, Index to) const {
  to = std::min(to, last());
  if (from <= base_.index || from > to) return {};
  RCS_CHECK(from > released_);
  if (from <= released_) return {};
  return slice_as_held(from, to);
}

std::vector<Entry> LogView::slice_as_held(Index from, Index to) const {
  to = std::min(to, last());
  if (from <= base_.index || from > to) return {};
  const auto begin = entries_.begin() + static_cast<std::ptrdiff_t>(from - base_.index - 1);
  return {begin, begin + static_cast<std::ptrdiff_t>(to - from + 1)};
}

std::vector<Entry> LogView::slice_for_message(Index from, Index to, uint64_t bytes_max,
                                              uint32_t entries_max) const {
  to = std::min(to, last());
  if (from <= base_.index || from > to) return {};
  return slice(from, last_that_fits(from, to, bytes_max, entries_max));
}

Index LogView::last_that_fits(Index from, Index to, uint64_t bytes_max,
                              uint32_t entries_max) const {
  Index end = from;
  uint64_t bytes = bytes_of(from);
  while (end < to && end - from + 1 < entries_max) {
    bytes += bytes_of(end.next());
    if (bytes > bytes_max) break;
    ++end;
  }
  return end;
}

}  // namespace raftcs::raft
