// slow_disk_test.cpp: a leader with a slow disk transfers leadership, unless all disks are slow.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "server/leadership/storage_latency.hpp"
#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr DurationNs kQuickNs = kMs;
constexpr DurationNs kTwentyTimesNs = 20 * kQuickNs;

// Sends a command to the current leader every 20 ms. Returns the number of leader changes.
int write_for(NodeHarness& cluster, DurationNs time) {
  int changes = 0;
  uint64_t leader = cluster.wait_for_leader();
  uint64_t id = 0;
  auto client = std::make_unique<TestClient>(cluster, leader);
  client->create(1, 1'000 + cluster.next_nonce());
  for (const Mono end = cluster.now() + time; cluster.now() < end; cluster.run(20 * kMs)) {
    if (const uint64_t now = cluster.wait_for_leader(); now != leader) {
      ++changes;
      leader = now;
      client = std::make_unique<TestClient>(cluster, leader);
      client->create(1, 1'000 + cluster.next_nonce());
      id = 0;
    }
    client->command(1, ++id);
  }
  return changes;
}

std::string trouble_of(NodeHarness& cluster, uint64_t id) {
  const auto status = nlohmann::json::parse(cluster.admin(id, "status").json);
  for (const auto& trouble : status["troubles"])
    if (trouble["kind"] == "slow_disk") return trouble["text"];
  return {};
}

TEST(SlowDisk, TheLeaderHandsOverOnceAndComesBackWhenItIsQuick) {
  NodeHarness cluster(3);
  for (uint64_t id = 1; id <= 3; ++id) cluster.slow_log(id, kQuickNs);
  const uint64_t slow = cluster.wait_for_leader();
  ASSERT_NE(slow, 0u);
  EXPECT_EQ(write_for(cluster, 5'000 * kMs), 0);
  cluster.slow_log(slow, kTwentyTimesNs);
  EXPECT_EQ(write_for(cluster, 30'000 * kMs), 1);
  EXPECT_NE(cluster.wait_for_leader(), slow);
  EXPECT_NE(trouble_of(cluster, slow).find("takes 20 ms to store an entry, and member "),
            std::string::npos)
      << trouble_of(cluster, slow);
  // The fault clears when the disk is fast again: kQuickTimes, for kQuickWritesMin.
  cluster.slow_log(slow, kQuickNs);
  write_for(cluster, 5'000 * kMs);
  EXPECT_EQ(trouble_of(cluster, slow), "");
  EXPECT_TRUE(
      cluster.admin(cluster.wait_for_leader(), "transfer", "{\"to\":" + std::to_string(slow) + "}")
          .status.is_ok());
}

TEST(SlowDisk, TheLeaderStaysWhenAllDisksAreSlow) {
  NodeHarness cluster(3);
  for (uint64_t id = 1; id <= 3; ++id) cluster.slow_log(id, 100 * kMs);
  ASSERT_NE(cluster.wait_for_leader(), 0u);
  EXPECT_EQ(write_for(cluster, 60'000 * kMs), 0);
}

// Commands wait during a transfer that fails, so attempts back off up to five minutes.
TEST(SlowDisk, FailedTransfersAreRetriedWithBackoff) {
  NodeHarness cluster(3);
  const uint64_t slow = cluster.wait_for_leader();
  for (uint64_t id = 1; id <= 3; ++id) {
    cluster.slow_log(id, id == slow ? 50 * kMs : kQuickNs);
    if (id != slow) {
      ASSERT_TRUE(cluster.admin(id, "drain").status.is_ok());
    }
  }
  TestClient client(cluster, slow);
  ASSERT_TRUE(client.create(1, 7, 600'000));
  int tries = 0;
  bool trying = false;
  for (uint64_t id = 1; id <= 1'300; ++id) {
    client.command(1, id);
    for (int part = 0; part < 5; ++part) {
      cluster.run(200 * kMs);
      const bool now = static_cast<bool>(cluster.node(slow).raft().status().transfer_target);
      tries += now && !trying ? 1 : 0;
      trying = now;
    }
  }
  EXPECT_TRUE(cluster.node(slow).serving());
  EXPECT_GE(tries, 5);
  EXPECT_LE(tries, 8);
}

// A priority would return leadership to the slow member. It must not move back and forth for ever.
TEST(SlowDisk, APriorityDoesNotMoveLeadershipToAndFro) {
  NodeHarness cluster(3);
  for (uint64_t id = 1; id <= 3; ++id) cluster.slow_log(id, kQuickNs);
  const uint64_t slow = cluster.wait_for_leader();
  ASSERT_TRUE(cluster
                  .admin(slow, "member_change",
                         "{\"changes\":[{\"do\":\"priority\",\"id\":" + std::to_string(slow) +
                             ",\"priority\":200}]}")
                  .status.is_ok());
  cluster.slow_log(slow, 50 * kMs);
  EXPECT_EQ(write_for(cluster, 60'000 * kMs), 1);
}

void set_priority(NodeHarness& cluster, uint64_t id, int priority) {
  const nlohmann::json change{{"do", "priority"}, {"id", id}, {"priority", priority}};
  const nlohmann::json args{{"changes", {change}}};
  EXPECT_TRUE(
      cluster.admin(cluster.wait_for_leader(), "member_change", args.dump()).status.is_ok());
}

// Each attempt pauses commands, also if its target refuses.
size_t transfers_by_priority(NodeHarness& cluster) {
  size_t attempts = 0;
  for (uint64_t id = 1; id <= cluster.size(); ++id)
    for (const std::string& line : cluster.lines(id))
      attempts += line.find("has a higher priority") != std::string::npos ? 1 : 0;
  return attempts;
}

// Gives a follower the highest priority while commands flow. `prepare` gets that follower first.
uint64_t prefer_a_follower(NodeHarness& cluster, const std::function<void(uint64_t)>& prepare) {
  for (uint64_t id = 1; id <= 3; ++id) cluster.slow_log(id, kQuickNs);
  const uint64_t preferred = cluster.wait_for_leader() % 3 + 1;
  write_for(cluster, 1'000 * kMs);
  prepare(preferred);
  EXPECT_EQ(write_for(cluster, 5'000 * kMs), 0);
  set_priority(cluster, preferred, 200);
  return preferred;
}

// To the leader, a distant member looks like a slow disk, and always lacks the latest commit.
TEST(SlowDisk, APriorityMovesLeadershipToADistantMemberUnderLoad) {
  NodeHarness cluster(3);
  const uint64_t distant =
      prefer_a_follower(cluster, [&](uint64_t id) { cluster.set_distance(id, 40 * kMs); });
  EXPECT_EQ(write_for(cluster, 7'000 * kMs), 1);
  EXPECT_TRUE(cluster.node(distant).serving());
  EXPECT_EQ(write_for(cluster, 30'000 * kMs), 0);
}

TEST(SlowDisk, APriorityStartsNoTransferToAMemberThatLags) {
  NodeHarness cluster(3);
  prefer_a_follower(cluster, [&](uint64_t id) { cluster.set_distance(id, 200 * kMs); });
  EXPECT_EQ(write_for(cluster, 30'000 * kMs), 0);
  EXPECT_EQ(transfers_by_priority(cluster), 0u);
}

TEST(SlowDisk, APriorityWaitsUntilADistantMemberIsNoLongerDrained) {
  NodeHarness cluster(3);
  const uint64_t distant = prefer_a_follower(cluster, [&](uint64_t id) {
    cluster.set_distance(id, 40 * kMs);
    EXPECT_TRUE(cluster.admin(id, "drain").status.is_ok());
    cluster.run(1'500 * kMs);  // so that the leader does not check just as the priority changes
  });
  EXPECT_EQ(write_for(cluster, 30'000 * kMs), 0);
  EXPECT_EQ(transfers_by_priority(cluster), 0u);
  ASSERT_TRUE(cluster.admin(distant, "drain", R"({"on":false})").status.is_ok());
  EXPECT_EQ(write_for(cluster, 12'000 * kMs), 1);
  EXPECT_TRUE(cluster.node(distant).serving());
}

TEST(SlowDisk, APriorityStillCountsJustAfterADrainedMemberRestarts) {
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader(), restarted = leader % 3 + 1;
  cluster.run(2'000 * kMs);
  set_priority(cluster, restarted % 3 + 1, 0);
  ASSERT_TRUE(cluster.admin(restarted, "drain").status.is_ok());
  cluster.run(2'000 * kMs);
  cluster.kill(restarted);
  cluster.start(restarted);
  cluster.run(1'000 * kMs);
  ASSERT_TRUE(cluster.admin(leader, "drain").status.is_ok());
  EXPECT_EQ(cluster.wait_for_leader(), restarted);
}

// The member learns that its disk is slow only by leading, and refuses from then on.
TEST(SlowDisk, APriorityMovesLeadershipToASlowDiskOnlyOnce) {
  NodeHarness cluster(3);
  const uint64_t slow =
      prefer_a_follower(cluster, [&](uint64_t id) { cluster.slow_log(id, 50 * kMs); });
  EXPECT_EQ(write_for(cluster, 60'000 * kMs), 2);
  EXPECT_NE(cluster.wait_for_leader(), slow);
  EXPECT_NE(trouble_of(cluster, slow), "");
  EXPECT_EQ(transfers_by_priority(cluster), 1u);

  const uint64_t third = 1 + 2 + 3 - slow - cluster.wait_for_leader();
  set_priority(cluster, third, 150);
  EXPECT_EQ(write_for(cluster, 12'000 * kMs), 1);
  EXPECT_TRUE(cluster.node(third).serving());
}

// --- the measure --------------------------------------------------------------------------------

using server::StorageLatency;
constexpr NodeId kA(1), kB(2), kC(3);

// Samples `count` entries, which each member stores in the given time.
void follow(StorageLatency& pace, int count, const std::map<NodeId, DurationNs>& takes, Mono* now) {
  static uint64_t last = 0;
  for (int i = 0; i < count; ++i) {
    *now = *now + kNsPerSecond;
    const Index entry(++last);
    ASSERT_TRUE(pace.wants(entry, *now));
    std::vector<NodeId> voters;
    for (const auto& [id, took] : takes) voters.push_back(id);
    pace.sent(entry, voters, *now);
    for (const auto& [id, took] : takes) pace.stored(id, entry, *now + took);
    ASSERT_TRUE(pace.finish(*now + 100 * kMs));
  }
}

TEST(StorageLatency, NeedsEnoughSamplesToCallAMemberSlow) {  // kSamples
  StorageLatency pace;
  Mono now{kNsPerSecond};
  EXPECT_FALSE(pace.is_slow(kA));
  EXPECT_EQ(pace.quickest(), NodeId());
  follow(pace, StorageLatency::kSamples - 1, {{kA, 50 * kMs}, {kB, kMs}}, &now);
  EXPECT_FALSE(pace.is_slow(kA));
  follow(pace, 1, {{kA, 50 * kMs}, {kB, kMs}}, &now);
  EXPECT_TRUE(pace.is_slow(kA));
  EXPECT_FALSE(pace.is_slow(kB));
  EXPECT_EQ(pace.quickest(), kB);
}

TEST(StorageLatency, UsesTheMedianAndIgnoresSmallLatencies) {  // kSlowTimes, kSlowNs
  StorageLatency pace;
  Mono now{kNsPerSecond};
  follow(pace, 16, {{kA, kMs}, {kB, kMs}, {kC, 90 * kMs}}, &now);
  follow(pace, 7, {{kA, 80 * kMs}, {kB, kMs}, {kC, 90 * kMs}}, &now);
  EXPECT_FALSE(pace.is_slow(kA)) << "a few stalls";
  EXPECT_TRUE(pace.is_slow(kC));
  follow(pace, 1, {{kA, kMs}, {kB, kMs}, {kC, kMs}}, &now);
  EXPECT_FALSE(pace.is_slow(kC)) << "it is well again, and little was written since";
  follow(pace, 16, {{kA, 5 * kMs}, {kB, kMs / 100}}, &now);
  EXPECT_FALSE(pace.is_slow(kA)) << "500 times as long, and nobody notices";
}

// Such an entry may be stored everywhere already, and would seem to have taken no time.
TEST(StorageLatency, AnEntryOfAnEarlierIterationIsNotSampled) {
  StorageLatency pace;
  Mono now{kNsPerSecond};
  follow(pace, 1, {{kA, kMs}}, &now);
  const Index next(1'000'000);
  EXPECT_FALSE(pace.wants(next, now + 10 * kMs)) << "too soon after the last one";
  EXPECT_FALSE(pace.wants(next, now + kNsPerSecond));
  EXPECT_TRUE(pace.wants(next.next(), now + kNsPerSecond));
}

TEST(StorageLatency, ASilentMemberCountsAsSlowAndDoesNotBlockSampling) {
  StorageLatency pace;
  Mono now{kNsPerSecond};
  for (uint64_t i = 1; i <= StorageLatency::kSamples; ++i) {
    now = now + 10 * kNsPerSecond;
    ASSERT_TRUE(pace.wants(Index(i), now));
    pace.sent(Index(i), {kA, kB}, now);
    pace.stored(kA, Index(i), now + kMs);
    EXPECT_FALSE(pace.finish(now + kNsPerSecond));
    EXPECT_TRUE(pace.finish(now + 2 * kNsPerSecond));
  }
  EXPECT_TRUE(pace.is_slow(kB));
  EXPECT_EQ(pace.typical_ns(kA), kMs);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
