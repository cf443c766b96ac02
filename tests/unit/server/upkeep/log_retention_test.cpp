// log_retention_test.cpp: snapshot.absent_bytes on whole nodes, through restarts and a filling
// disk.
#include <gtest/gtest.h>

#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr uint64_t kReserveBytes = 64 << 10;

// One member is down, and the others have taken snapshots since.
class AbsentMember : public testing::Test {
 protected:
  void SetUp() override {
    leader_ = cluster_.wait_for_leader();
    ASSERT_NE(leader_, 0u);
    absent_ = leader_ % 3 + 1;
    follower_ = absent_ % 3 + 1;
    TestClient client(cluster_, leader_);
    ASSERT_TRUE(client.create(1, 7));
    cluster_.run(200 * kMs);
    had_ = cluster_.node(absent_).raft_status().last;
    cluster_.kill(absent_);
    for (uint64_t id = 1; id <= 100; ++id) {
      client.command(1, id);
      cluster_.run(20 * kMs);
    }
    ASSERT_GT(cluster_.node(leader_).raft_status().snapshot, had_ + 50);
    ASSERT_TRUE(retains(leader_) && retains(follower_));
  }
  bool retains(uint64_t id) { return cluster_.node(id).raft_status().first <= had_.next(); }

  NodeHarness cluster_{3, [](server::Options& o) {
                         o.snapshot_entries = 20;
                         o.trailing_entries = 0;
                         o.absent_bytes = 1 << 20;
                         o.disk_reserve_bytes = kReserveBytes;
                       }};
  uint64_t leader_ = 0, follower_ = 0, absent_ = 0;
  Index had_;
};

TEST_F(AbsentMember, CatchesUpFromTheLogAfterTheOthersHaveRestarted) {
  for (const uint64_t id : {leader_, follower_}) cluster_.kill(id);
  for (const uint64_t id : {leader_, follower_}) cluster_.start(id);
  const uint64_t leader = cluster_.wait_for_leader();
  ASSERT_NE(leader, 0u);
  cluster_.run(2000 * kMs);
  cluster_.start(absent_);
  EXPECT_TRUE(
      cluster_.run_until([&] { return !retains(leader_) && !retains(follower_); }, 5000 * kMs));
  for (const raft::PeerProgress& peer : cluster_.node(leader).raft_status().peers) {
    EXPECT_GT(peer.match, had_ + 50);
    EXPECT_EQ(peer.snapshots_begun, 0u);
  }
}

TEST_F(AbsentMember, TheLogGoesWellBeforeTheDiskReserve) {
  cluster_.disk(follower_).set_capacity(cluster_.disk(follower_).used_bytes() + 4 * kReserveBytes);
  EXPECT_TRUE(cluster_.run_until([&] { return !retains(follower_); }, 3000 * kMs));
  EXPECT_NE(cluster_.node(follower_).info().health.code(), RAFTCS_ERR_NO_SPACE);
  EXPECT_TRUE(retains(leader_));
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
