// snapshot_throttle_test.cpp: nodes whose slow snapshots keep memory for each applied entry.
#include "tests/unit/server/membership_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr uint64_t kMiB = 1 << 20, kLimitMib = 1000, kReserveMib = 50;
constexpr DurationNs kSnapshotNs = 30 * kNsPerSecond;

class SlowSnapshot : public MembershipTest {
 protected:
  void begin(uint64_t members) {
    cluster_.emplace(members, [](server::Options& o) { o.scrub_bytes_per_second = 0; });
    client_.emplace(c(), leader());
    ASSERT_TRUE(client_->create(1, 1, 2'000));
  }

  // From now on, each entry that the node applies takes `entry_mib`.
  void start_snapshot(uint64_t id, uint64_t free_mib, uint64_t entry_mib) {
    c().run(100 * kMs);
    c().slow_snapshots(id, kSnapshotNs);
    c().after_lanes = [=, this, first = c().node(id).info().applied](uint64_t) {
      const uint64_t kept_mib = (c().node(id).info().applied - first) * entry_mib;
      c().memory_usages[id] = {(kLimitMib - free_mib + kept_mib) * kMiB, kLimitMib * kMiB, ""};
    };
    c().after_lanes(id);
    c().node(id).admin(1'000'000, "snapshot", "{}", c().now());
  }

  // Sends a command and a keep-alive every 200 ms.
  void write_for(DurationNs time_ns) {
    for (const Mono end = c().now() + time_ns; c().now() < end; c().run(200 * kMs)) {
      client_->command(1, ++sent_);
      client_->send(wire::KeepAlive{1, sent_});
    }
  }
  uint64_t free_mib(uint64_t id) { return c().memory_usages[id].free_bytes() / kMiB; }
  uint64_t replies() { return client_->all<wire::Response>().size(); }
  std::string troubles(uint64_t id) {
    std::string kinds;
    for (const json& trouble : json(status(id)["troubles"])) kinds += trouble["kind"];
    return kinds;
  }

  std::optional<TestClient> client_;
  uint64_t sent_ = 0;
};

TEST_F(SlowSnapshot, DelaysALeaderThatKeepsItsSessionsAndThenContinues) {
  begin(1);
  start_snapshot(1, 300, 10);
  write_for(kSnapshotNs - kNsPerSecond);
  EXPECT_GE(free_mib(1), kReserveMib);
  EXPECT_LE(free_mib(1), 2 * kReserveMib);
  EXPECT_LE(replies(), 25u);
  EXPECT_EQ(client_->all<wire::KeepAliveReply>().size(), sent_);
  EXPECT_EQ(troubles(1), "slow_snapshot");

  write_for(2 * kNsPerSecond);  // the memory stays full, but no snapshot is the cause
  EXPECT_EQ(replies(), sent_);
  EXPECT_EQ(troubles(1), "");
}

TEST_F(SlowSnapshot, DelaysAFollowerThatStillAcknowledgesEntries) {
  begin(2);
  const uint64_t slow = follower();
  const Term term = c().node(slow).info().term;
  start_snapshot(slow, 300, 10);
  write_for(kSnapshotNs - kNsPerSecond);
  EXPECT_GE(free_mib(slow), kReserveMib);
  EXPECT_EQ(replies(), sent_);
  EXPECT_EQ(troubles(slow), "slow_snapshot");
  TestClient reader(c(), slow);
  reader.send(wire::Query{0, 1, "ledger", {}});
  c().run(20 * kMs);
  EXPECT_EQ(reader.all<wire::QueryResponse>().at(0).status, RAFTCS_ERR_NOT_LEADER);

  const Index commit = c().node(slow).info().commit;
  write_for(2 * kNsPerSecond);
  EXPECT_GT(c().node(slow).info().applied, commit);
  EXPECT_EQ(c().node(slow).info().term, term);
  EXPECT_EQ(troubles(slow), "");
}

TEST_F(SlowSnapshot, LetsApplyingContinueAsItFreesMemory) {
  begin(1);
  start_snapshot(1, 300, 10);
  write_for(10 * kNsPerSecond);
  EXPECT_LT(replies(), sent_);
  c().after_lanes = nullptr;
  c().memory_usages[1].used_bytes -= 100 * kMiB;
  write_for(kNsPerSecond);
  EXPECT_EQ(replies(), sent_);
}

TEST_F(SlowSnapshot, DelaysNothingIfSomethingElseHasFilledTheMemory) {
  begin(1);
  start_snapshot(1, kReserveMib / 2, 0);
  write_for(5 * kNsPerSecond);
  EXPECT_EQ(replies(), sent_);
  EXPECT_EQ(troubles(1), "");
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
