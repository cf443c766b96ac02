// snapshot_throttle.cpp: see snapshot_throttle.hpp.
#include "server/upkeep/snapshot_throttle.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

// A changed row is saved with its index entries, in pages that are partly empty.
constexpr uint64_t kMemoryPerAppliedByte = 4;
constexpr DurationNs kLastingDelayNs = 2 * kNsPerSecond;

}  // namespace

// Two reserves, because entries that have passed are still applied. If something else has filled
// the memory, a delay would not help, so a snapshot may always take half of what it has found free.
uint64_t SnapshotThrottle::Limit::spare_bytes(MemoryRoom room) {
  most_free_bytes_ = std::max(most_free_bytes_, room.free_bytes);
  const uint64_t floor_bytes = std::min(2 * room.reserve_bytes(), most_free_bytes_ / 2);
  return room.free_bytes - std::min(room.free_bytes, floor_bytes);
}

void SnapshotThrottle::step(bool is_writing) {
  if (is_writing && node_.can_take_part()) {
    if (!watch_) watch_ = Watch{.reviewed_at = node_.now, .review_at = node_.now};
    if (node_.now >= watch_->review_at) review(*watch_);
  } else if (watch_) {
    watch_.reset();
    node_.edit(Owner<SnapshotThrottle>()).unapplied_bytes_max = UINT64_MAX;
    set_warning(Status::ok());
  }
}

void SnapshotThrottle::review(Watch& watch) {
  if (node_.unapplied_bytes_max == 0 && node_.applied < node_.raft.commit_index()) {
    watch.delayed_ns += node_.now - watch.reviewed_at;
    stalls_.delayed(node_.now);
  }
  const NodeEnvironment& system = node_.environment;
  uint64_t spare_bytes = UINT64_MAX;
  if (const auto usage = system.resident_usage ? system.resident_usage() : std::nullopt)
    spare_bytes = watch.resident.spare_bytes(
        {.free_bytes = usage->free_bytes(), .limit_bytes = usage->limit_bytes});
  if (const auto unmapped_bytes =
          system.free_address_space_bytes ? system.free_address_space_bytes() : std::nullopt)
    spare_bytes =
        std::min(spare_bytes, watch.address_space.spare_bytes({.free_bytes = *unmapped_bytes}));
  node_.edit(Owner<SnapshotThrottle>()).unapplied_bytes_max = spare_bytes / kMemoryPerAppliedByte;
  watch.reviewed_at = node_.now;
  watch.review_at = node_.now + review_interval_ns(spare_bytes);
  if (watch.delayed_ns < kLastingDelayNs) return;
  set_warning({RAFTCS_ERR_RESOURCE_LIMIT,
               "applying is delayed until a snapshot is written, because the old data that it "
               "keeps would use up this node's memory. Check the disk's speed, add memory, or "
               "lower the quota with 'raftcs table quota'"});
}

void SnapshotThrottle::set_warning(const Status& warning) {
  node_.set_warning(Trouble::slow_snapshot, warning, "a snapshot no longer delays applying");
}

}  // namespace raftcs::server
