// frames.cpp: see frames.hpp.
#include "table_store/frames.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace raftcs::store {
namespace {

constexpr size_t kRecentFramesMax = 4096;
// Each takes about a millisecond at most.
constexpr size_t kFramesDiscardedPerStep = 256;
constexpr size_t kFramesScannedPerStep = 256 << 10;

bool starts_segment(Offset offset) { return offset % Memory::kSegmentBytes == 0; }

}  // namespace

bool Frames::has_run(uint64_t bytes) const {
  return bytes == 0 || (!by_size_.empty() && by_size_.rbegin()->first >= bytes);
}

Status Frames::reserve(uint64_t run_bytes, uint64_t more_bytes) {
  while (!has_run(run_bytes) || free_bytes() < run_bytes + more_bytes) {
    if (recent_.empty()) RCS_TRY(add_segment());
    merge_recent();
  }
  return Status::ok();
}

Status Frames::add_segment() {
  const size_t count = memory_.segments();
  RCS_TRY(memory_.map_segments(count + 1));
  const Offset begin = std::max(memory_.end_of_segments(count), kFrameBytes);  // 0 is no offset
  const Offset end = memory_.end_of_segments(count + 1);
  is_spare_.resize(end / kFrameBytes);
  total_bytes_ += end - begin;
  if (begin < end) add_run(begin, end - begin);
  return Status::ok();
}

Offset Frames::take(uint64_t bytes) {
  taken_bytes_ += bytes;
  if (bytes != kFrameBytes || recent_.empty()) return take_from_run(bytes);
  const Offset offset = recent_.back();
  recent_.pop_back();
  return offset;
}

// Best fit keeps the long runs for large rows.
Offset Frames::take_from_run(uint64_t bytes) {
  const auto best = by_size_.lower_bound({bytes, 0});
  RCS_CHECK(best != by_size_.end());
  const auto [run_bytes, end] = *best;
  resize_run(runs_.find(end), run_bytes - bytes);
  const Offset offset = end - run_bytes;
  uint8_t* first = &is_spare_[offset / kFrameBytes];
  uint8_t* last = first + bytes / kFrameBytes;
  spare_bytes_ -= kFrameBytes * static_cast<uint64_t>(std::count(first, last, 1));
  std::fill(first, last, uint8_t{0});
  return offset;
}

void Frames::release(Offset offset, uint64_t bytes) {
  RCS_CHECK(offset != 0 && bytes <= taken_bytes_);
  taken_bytes_ -= bytes;
  if (bytes == kFrameBytes && recent_.size() < kRecentFramesMax)
    recent_.push_back(offset);
  else
    add_spare_run(offset, bytes);
}

void Frames::add_spare_run(Offset offset, uint64_t bytes) {
  std::fill_n(&is_spare_[offset / kFrameBytes], bytes / kFrameBytes, uint8_t{1});
  spare_bytes_ += bytes;
  add_run(offset, bytes);
}

void Frames::add_run(Offset offset, uint64_t bytes) {
  const Offset end = offset + bytes;
  const auto next = runs_.upper_bound(offset);
  RCS_CHECK(next == runs_.end() || next->first - next->second >= end);
  if (next != runs_.begin() && std::prev(next)->first == offset && !starts_segment(offset)) {
    bytes += std::prev(next)->second;
    resize_run(std::prev(next), 0);
  }
  if (next != runs_.end() && next->first - next->second == end && !starts_segment(end)) {
    resize_run(next, next->second + bytes);
    return;
  }
  runs_.emplace_hint(next, end, bytes);
  by_size_.emplace(bytes, end);
}

// The run keeps its end. A size of 0 removes it.
void Frames::resize_run(Runs::iterator run, uint64_t bytes) {
  auto node = by_size_.extract({run->second, run->first});
  if (bytes == 0) {
    runs_.erase(run);
    return;
  }
  run->second = bytes;
  node.value().first = bytes;
  by_size_.insert(std::move(node));
}

void Frames::merge_recent() {
  for (const Offset offset : recent_) add_spare_run(offset, kFrameBytes);
  recent_.clear();
}

bool Frames::trim(uint64_t spare_bytes_max) {
  if (!needs_trim(spare_bytes_max)) return false;
  if (!sweep_at_) {
    merge_recent();
    sweep_at_ = 0;
  }
  size_t at = *sweep_at_;
  const size_t end = std::min(is_spare_.size(), at + kFramesScannedPerStep);
  for (size_t budget = kFramesDiscardedPerStep; at < end && budget > 0;) {
    while (at < end && is_spare_[at] == 0) ++at;
    const size_t first = at;
    for (; at < end && is_spare_[at] != 0 && budget > 0; ++at, --budget) is_spare_[at] = 0;
    const uint64_t bytes = (at - first) * kFrameBytes;
    if (bytes > 0) memory_.discard(first * kFrameBytes, bytes);
    spare_bytes_ -= bytes;
  }
  sweep_at_ = at;
  if (at == is_spare_.size()) sweep_at_.reset();
  return true;
}

}  // namespace raftcs::store
