// log_retention.cpp: see log_retention.hpp.
#include "server/upkeep/log_retention.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

// Beyond so many disk reserves, as much must be free as the retained log takes. An engine needs
// that space for its compactions, and commands must never be refused because of this log.
constexpr uint64_t kReservesKeptFree = 4;
constexpr DurationNs kMeasureRoomNs = kNsPerSecond;

}  // namespace

LogRetention::LogRetention(NodeState& node, const raft::BootImage& image)
    : node_(node), awaits_sizes_(!image.covered.entries.empty()) {}

bool LogRetention::knows_checkpoints() const {
  return node_.applied >= node_.snapshot_index &&
         std::ranges::all_of(node_.services, [this](const auto& each) {
           const auto files = node_.state_files.find(each.second.num);
           // Only an executor's report has the activity, and says whether there is a directory.
           return !each.second.apart ||
                  (files != node_.state_files.end() && files->second.activity != nullptr);
         });
}

void LogRetention::turn(uint64_t directory_bytes) {
  if (node_.identity.witness) return;
  awaits_sizes_ = awaits_sizes_ && !knows_checkpoints();
  raft::Retention retention;
  retention.referenced_bytes = directory_bytes;
  const uint64_t size = awaits_sizes_ ? UINT64_MAX : retention.referenced_bytes;
  retention.absent_bytes = node_.options.absent_bytes.value_or(size);
  retention.entries_max = node_.options.bounds.absent_entries;
  // A corrupt segment is repaired by compacting it away.
  const bool must_cut = node_.has(Trouble::no_space) || node_.has(Trouble::damaged);
  retention.room_bytes = must_cut ? 0 : room_bytes_;
  node_.raft.set_retention(retention);
  if (!retention.is_enabled() || must_cut || node_.now < measure_at_) return;
  measure_at_ = node_.now + kMeasureRoomNs;
  node_.out.log.emplace_back().measures_space = true;
}

void LogRetention::measured(uint64_t free_bytes) {
  const uint64_t kept_free = kReservesKeptFree * node_.options.disk_reserve_bytes;
  room_bytes_ = free_bytes - std::min(free_bytes, kept_free);
}

}  // namespace raftcs::server
