// apply_feed.cpp: see apply_feed.hpp.
#include "server/upkeep/apply_feed.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {
namespace {

constexpr uint64_t kFeedReadsPerWindow = 4;
constexpr DurationNs kFeedRetryNs = 100 * kNsPerMs;
// A service may be waiting for a later entry, so reading never stops for good.
constexpr DurationNs kFeedPauseNs = 200 * kNsPerMs;

}  // namespace

void ApplyFeed::step(bool is_service_behind) {
  paused_until_ = is_service_behind && node_.now < paused_until_
                      ? std::min(paused_until_, node_.now + kFeedPauseNs)
                      : Mono::never();
  if (node_.now >= retry_at_) retry_at_ = Mono::never();
  if (held_.empty() && node_.out.apply.empty()) return;
  raft::Node& raft = node_.raft;
  const Index begun = std::max(node_.applied, node_.restoring_to);
  const uint64_t window_bytes = node_.options.bounds.apply_window_bytes;
  const uint64_t backlog_bytes =
      raft.log_bytes_after(begun) - raft.log_bytes_after(std::max(begun, raft.commit_index()));
  if (held_.empty() && backlog_bytes <= passed_bytes_max() && !raft.last_released(begun.next(), 0))
    return;
  for (ApplyJob& job : std::exchange(node_.out.apply, {})) hold(std::move(job));
  if (!node_.can_take_part()) drop_entries();
  for (; !held_.empty(); held_.pop_front()) {
    if (auto* job = std::get_if<ApplyJob>(&held_.front())) {
      // Without its entries, a snapshot would get the members of a later index.
      if (node_.can_take_part() || !std::holds_alternative<ApplyBeginSnapshot>(*job))
        node_.out.apply.push_back(std::move(*job));
    } else if (!pass_entries(std::get<Range>(held_.front()))) {
      break;
    }
  }
  if (backlog_bytes > 2 * window_bytes) raft.allow_release(raft.commit_index());
}

uint64_t ApplyFeed::passed_bytes_max() const {
  return std::min(node_.options.bounds.apply_window_bytes, node_.unapplied_bytes_max);
}

void ApplyFeed::hold(ApplyJob&& job) {
  // These run ahead of all entries, which may be waiting for a plugin, or for memory.
  if (std::holds_alternative<ApplyAdvance>(job) || std::holds_alternative<ApplyTryServices>(job) ||
      std::holds_alternative<ApplyFindOffers>(job) ||
      std::holds_alternative<ApplyBacklogLimit>(job))
    return node_.out.apply.push_back(std::move(job));
  // The apply thread runs a restore before the jobs that reach it together with that.
  if (std::holds_alternative<ApplyRestore>(job)) drop_entries();
  const auto* batch = std::get_if<ApplyEntries>(&job);
  Range* last = held_.empty() ? nullptr : std::get_if<Range>(&held_.back());
  if (batch == nullptr)
    held_.emplace_back(std::move(job));
  else if (last != nullptr)
    last->last = batch->entries.back().index;
  else
    held_.emplace_back(Range{batch->entries.front().index, batch->entries.back().index});
}

void ApplyFeed::drop_entries() {
  std::erase_if(held_, [](const auto& each) { return std::holds_alternative<Range>(each); });
  reading_from_ = {};
  read_.clear();
}

bool ApplyFeed::pass_entries(Range& range) {
  const raft::Node& raft = node_.raft;
  const uint64_t window_bytes = node_.options.bounds.apply_window_bytes;
  std::vector<raft::Entry> entries = std::exchange(read_, {});
  // The apply thread may have restored a later snapshot than it was asked to.
  range.first = std::max(range.first + entries.size(), node_.applied.next());
  const uint64_t unapplied_bytes =
      raft.log_bytes_after(std::max(node_.applied, node_.restoring_to));
  for (; range.first <= range.last && !reading_from_ && retry_at_ == Mono::never(); ++range.first) {
    if (unapplied_bytes >= passed_bytes_max() + raft.log_bytes_after(range.first.prev())) break;
    if (const Index last = raft.last_released(range.first, window_bytes / kFeedReadsPerWindow)) {
      if (paused_until_ != Mono::never()) break;
      reading_from_ = range.first;
      node_.out.log.emplace_back().read =
          ReadLog{{NodeId(), range.first, std::min(last, range.last)}};
      break;
    }
    const raft::Entry* entry = raft.entry(range.first);
    RCS_CHECK(entry != nullptr);
    if (entry == nullptr) break;
    entries.push_back(*entry);
  }
  if (!entries.empty()) node_.out.apply.emplace_back(ApplyEntries{std::move(entries)});
  return range.first > range.last;
}

Status ApplyFeed::was_read(const LogWasRead& done) {
  if (done.asked.entries.from != reading_from_) return {};
  reading_from_ = {};
  const Range* range = held_.empty() ? nullptr : std::get_if<Range>(&held_.front());
  if (range == nullptr || range->first != done.asked.entries.from) return {};
  if (done.read.status.code() == RAFTCS_ERR_NO_SPACE) {  // no file descriptor is free
    retry_at_ = node_.now + kFeedRetryNs;
    return {};
  }
  read_ = done.read.entries;
  return done.read.status;
}

}  // namespace raftcs::server
