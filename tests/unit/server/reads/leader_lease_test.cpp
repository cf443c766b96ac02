// leader_lease_test.cpp: the leader lease on whole nodes: its verb, reads, failovers and transfers.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using nlohmann::json;

class LeasedCluster : public testing::Test {
 protected:
  LeasedCluster() { cluster_.run(kNsPerSecond); }

  server::AdminResult set(uint64_t duration_ms) {
    return cluster_.admin(leader_, "leader_lease", json{{"duration_ms", duration_ms}}.dump());
  }
  json lease_of(uint64_t id) { return json::parse(cluster_.admin(id, "status").json).at("lease"); }
  uint64_t follower() const { return leader_ % 3 + 1; }

  // Returns how long a linearizable query takes.
  DurationNs read_at(uint64_t id) {
    TestClient client(cluster_, id);
    const Mono begun = cluster_.now();
    client.send(wire::Query{0, 5, "ledger", Bytes(), wire::Consistency::linearizable});
    cluster_.settle();
    EXPECT_TRUE(cluster_.run_until([&] { return client.last<wire::QueryResponse>().has_value(); },
                                   kNsPerSecond));
    EXPECT_EQ(client.last<wire::QueryResponse>().value_or(wire::QueryResponse{}).status, RAFTCS_OK);
    return cluster_.now() - begun;
  }

  DurationNs time_until_another_serves() {
    const Mono begun = cluster_.now();
    const uint64_t first = follower(), second = first % 3 + 1;
    EXPECT_TRUE(cluster_.run_until(
        [&] { return cluster_.node(first).serving() || cluster_.node(second).serving(); },
        5 * kNsPerSecond));
    return cluster_.now() - begun;
  }

  NodeHarness cluster_{3};
  const uint64_t leader_ = cluster_.wait_for_leader();
};

TEST_F(LeasedCluster, ReadsTakeOneRoundTripLessWhileItIsSet) {
  cluster_.set_distance(leader_, 39 * kMs);
  cluster_.run(kNsPerSecond);
  EXPECT_EQ(lease_of(leader_).at("duration_ms"), 0);
  EXPECT_EQ(read_at(leader_), 80 * kMs);

  const server::AdminResult result = set(200);
  ASSERT_TRUE(result.status.is_ok()) << result.status.text();
  EXPECT_FALSE(json::parse(result.json).contains("warning"));
  cluster_.run(kNsPerSecond);
  EXPECT_EQ(lease_of(follower()).at("duration_ms"), 200);
  EXPECT_EQ(lease_of(follower()).at("held"), false);
  EXPECT_EQ(lease_of(leader_).at("held"), true);
  EXPECT_EQ(lease_of(leader_).at("round_trip_us"), 80'000);
  EXPECT_EQ(read_at(leader_), 0);
  read_at(follower());  // it asks once whether the leader supports its requests
  EXPECT_EQ(read_at(follower()), 80 * kMs);
  EXPECT_GE(lease_of(leader_).at("reads"), 3);

  ASSERT_TRUE(set(0).status.is_ok());
  EXPECT_EQ(read_at(leader_), 80 * kMs);
}

TEST_F(LeasedCluster, WarnsIfHeartbeatsCannotRenewIt) {
  cluster_.set_distance(leader_, 39 * kMs);
  for (const uint64_t duration_ms : {10, 141, 142}) {
    const server::AdminResult result = set(duration_ms);
    ASSERT_TRUE(result.status.is_ok()) << result.status.text();
    EXPECT_EQ(json::parse(result.json).contains("warning"), duration_ms * 11 <= (50 + 80) * 12)
        << duration_ms;
  }
}

TEST_F(LeasedCluster, RefusesABadDuration) {
  EXPECT_EQ(set(501).status.code(), RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(set(UINT64_MAX).status.code(), RAFTCS_ERR_INVALID_ARGUMENT);
  for (const char* args : {"{}", R"({"duration_ms":-1})", R"({"duration_ms":"200ms"})"})
    EXPECT_EQ(cluster_.admin(leader_, "leader_lease", args).status.code(),
              RAFTCS_ERR_INVALID_ARGUMENT);
  EXPECT_EQ(lease_of(leader_).at("duration_ms"), 0);
  EXPECT_TRUE(set(500).status.is_ok());
}

TEST_F(LeasedCluster, LS_03_ASuccessorServesOnlyWhenTheLeaseHasEnded) {
  ASSERT_TRUE(set(200).status.is_ok());
  cluster_.run(kNsPerSecond);
  const Mono ends_at = cluster_.node(leader_).raft().lease().ends_at;
  cluster_.isolate(leader_);
  for (const uint64_t id : {follower(), follower() % 3 + 1})
    cluster_.node(id).peer_connection_ended(NodeId(leader_), cluster_.now());
  EXPECT_LE(time_until_another_serves(), 240 * kMs);
  EXPECT_GT(cluster_.now(), ends_at);
}

TEST_F(LeasedCluster, LS_05_ATransferDoesNotWaitForIt) {
  ASSERT_TRUE(set(500).status.is_ok());
  cluster_.run(kNsPerSecond);
  const Mono begun = cluster_.now();
  ASSERT_TRUE(cluster_.admin(leader_, "transfer", "{}").status.is_ok());
  time_until_another_serves();
  EXPECT_LE(cluster_.now() - begun, 10 * kMs);
}

TEST_F(LeasedCluster, SurvivesMembershipChangesSnapshotsAndRestarts) {
  ASSERT_TRUE(set(200).status.is_ok());
  const json demote{{"changes", {{{"do", "demote"}, {"id", follower()}}}}};
  ASSERT_TRUE(cluster_.admin(leader_, "member_change", demote.dump()).status.is_ok());
  cluster_.run(100 * kMs);
  for (uint64_t id = 1; id <= 3; ++id) ASSERT_TRUE(cluster_.admin(id, "snapshot").status.is_ok());
  for (uint64_t id = 1; id <= 3; ++id) cluster_.kill(id);
  for (uint64_t id = 1; id <= 3; ++id) cluster_.start(id);
  const uint64_t leader = cluster_.wait_for_leader();
  cluster_.run(100 * kMs);
  EXPECT_EQ(lease_of(leader).at("duration_ms"), 200);
  EXPECT_EQ(read_at(leader), 0);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
