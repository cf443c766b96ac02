// round_trips_test.cpp: counts the round trips and syncs of calls, with exact delays.
#include <gtest/gtest.h>

#include <algorithm>

#include "sim/scenario.hpp"

namespace raftcs::sim {
namespace {

constexpr DurationNs kFarNs = 80 * kNsPerMs, kQuickSyncNs = 2 * kNsPerMs;

// Clients are as far from the leader as its followers are.
class DistantCluster : public Scenario {
 public:
  static constexpr uint32_t kClients = 8;

  DistantCluster(DurationNs trip_ns, DurationNs sync_ns) : Scenario({.clients = kClients}) {
    has_exact_delays_ = true;
    run(kNsPerSecond);
    move(trip_ns, sync_ns);
  }

  void move(DurationNs trip_ns, DurationNs sync_ns) {
    p_.delay_mean_ns = trip_ns / 2;
    p_.disk_mean_ns = sync_ns;
    slowest_of(200, 19 * kNsPerMs);
  }

  // Sends commands regardless of their replies, and returns the longest latency.
  DurationNs slowest_of(uint32_t count, DurationNs interval_ns) {
    const size_t first = records_.size();
    for (uint32_t n = 0; n < count; ++n) {
      begin_work(n % kClients, 1);
      run(interval_ns);
    }
    run(kNsPerSecond / 2);
    EXPECT_TRUE(ok()) << failure();
    DurationNs slowest_ns = 0;
    for (size_t n = first; n < records_.size(); ++n)
      slowest_ns = std::max(slowest_ns, records_[n].ended - records_[n].begun);
    return slowest_ns;
  }

  void send(uint32_t count, DurationNs sync_ns, DurationNs pause_ns) {
    p_.disk_mean_ns = sync_ns;
    for (uint32_t client = 0; client < count; ++client) begin_work(client, 1);
    run(pause_ns);
  }

  uint64_t entries_for(uint32_t count, DurationNs interval_ns) {
    const Index before = leader()->node->raft().last_index();
    slowest_of(count, interval_ns);
    return leader()->node->raft().last_index().value - before.value;
  }
};

TEST(RoundTrips, ACommandTakesOneToTheLeaderAndOneToAMajority) {
  DistantCluster cluster(kFarNs, kQuickSyncNs);
  for (const DurationNs interval_ms : {300, 19, 7, 1}) {
    const DurationNs slowest_ns = cluster.slowest_of(100, interval_ms * kNsPerMs);
    EXPECT_GE(slowest_ns, 2 * kFarNs + kQuickSyncNs) << interval_ms;
    EXPECT_LE(slowest_ns, 2 * kFarNs + kFarNs / 10) << interval_ms;
  }
}

TEST(RoundTrips, EntriesAreAtLeastOneSyncApart) {
  DistantCluster cluster(kFarNs, 20 * kNsPerMs);
  EXPECT_LE(cluster.entries_for(200, 2 * kNsPerMs), 400 / 20 + 3);
}

TEST(RoundTrips, GroupCommitReturnsWhenSyncsDominate) {
  DistantCluster cluster(kFarNs, kQuickSyncNs);
  cluster.move(10 * kNsPerMs, 30 * kNsPerMs);
  EXPECT_LE(cluster.entries_for(400, 2 * kNsPerMs), 800 / (10 + 30) + 3);
}

// The first commit starts a timed round, and two more follow a second apart. Each round changes the
// decision about pacing while an entry is in flight.
TEST(RoundTrips, NoCommandIsHeldAfterPacingHasEndedTwice) {
  constexpr DurationNs kSlowSyncNs = 60 * kNsPerMs;
  for (DurationNs idle_ms = 1500; idle_ms < 5000; idle_ms += 500) {
    DistantCluster cluster(kFarNs, kQuickSyncNs);
    cluster.run(idle_ms * kNsPerMs);
    cluster.send(1, kSlowSyncNs, 190 * kNsPerMs);
    cluster.send(1, kQuickSyncNs, kNsPerSecond);
    cluster.send(3, kSlowSyncNs, 1300 * kNsPerMs);
    cluster.send(3, kSlowSyncNs, kFarNs + 3 * (kFarNs + 2 * kSlowSyncNs));
    EXPECT_EQ(cluster.outstanding(0) + cluster.outstanding(1) + cluster.outstanding(2), 0u)
        << idle_ms;
    EXPECT_TRUE(cluster.ok()) << cluster.failure();
  }
}

}  // namespace
}  // namespace raftcs::sim
