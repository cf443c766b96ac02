// storage_latency.cpp: see storage_latency.hpp.
#include "server/leadership/storage_latency.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {
namespace {

constexpr DurationNs kPauseNs = 200 * kNsPerMs;  // between two measurements
constexpr DurationNs kLongestNs = 2 * kNsPerSecond;
constexpr int64_t kSlowTimes = 5;  // 20 would be obvious, but network latency inflates followers
constexpr DurationNs kSlowNs = 10 * kNsPerMs;

}  // namespace

void StorageLatency::clear() { *this = StorageLatency(); }

bool StorageLatency::wants(Index last, Mono now) {
  const bool is_new = last > std::exchange(seen_, last);
  return is_followed() || (is_new && now - began_ >= kPauseNs);
}

void StorageLatency::sent(Index last, const std::vector<NodeId>& voters, Mono now) {
  std::erase_if(voters_, [&](const auto& known) {
    return std::find(voters.begin(), voters.end(), known.first) == voters.end();
  });
  for (const NodeId voter : voters) voters_[voter].awaited = true;
  followed_ = last;
  began_ = now;
}

void StorageLatency::stored(NodeId voter, Index up_to, Mono now) {
  const auto known = voters_.find(voter);
  if (known == voters_.end() || !known->second.awaited || up_to < followed_) return;
  known->second.awaited = false;
  known->second.add(now - began_);
}

bool StorageLatency::finish(Mono now) {
  if (!is_followed()) return false;
  const bool too_long = now - began_ >= kLongestNs;
  for (auto& [voter, times] : voters_) {
    if (!times.awaited) continue;
    if (!too_long) return false;
    times.awaited = false;
    times.add(now - began_);
  }
  followed_ = Index();
  return true;
}

DurationNs StorageLatency::typical_ns(NodeId voter) const {
  const auto known = voters_.find(voter);
  if (known == voters_.end() || known->second.count < kSamples) return 0;
  auto last = known->second.last;
  const auto middle = last.begin() + kSamples / 2;
  std::nth_element(last.begin(), middle, last.end());
  return std::max<DurationNs>(*middle, 1);
}

NodeId StorageLatency::quickest() const {
  NodeId best;
  DurationNs least = 0;
  for (const auto& [voter, times] : voters_) {
    const DurationNs typical = typical_ns(voter);
    if (typical == 0 || (best && typical >= least)) continue;
    best = voter;
    least = typical;
  }
  return best;
}

bool StorageLatency::is_slow(NodeId voter) const {
  DurationNs took = typical_ns(voter);
  if (took == 0) return false;
  // With few writes most samples are old, so the latest one must be slow too.
  const Times& times = voters_.at(voter);
  took = std::min(took, times.last[(times.count - 1) % kSamples]);
  return took >= kSlowNs && took >= kSlowTimes * typical_ns(quickest());
}

}  // namespace raftcs::server
