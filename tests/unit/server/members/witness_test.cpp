// Two data members and a witness. Each machine in turn is lost with its disk.
#include <gtest/gtest.h>

#include "base/prng.hpp"
#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr uint64_t kWitness = 3;

class WitnessClusterTest : public testing::Test {
 protected:
  static void with_witness(server::Options& options) {
    for (server::ClusterMember& m : options.cluster) m.witness = m.id == NodeId(kWitness);
  }
  NodeHarness& c() { return cluster_; }
  bool tolerates_a_loss() {
    const uint64_t lead = c().wait_for_leader();
    return lead != 0 &&
           c().run_until([this, lead] { return c().node(lead).raft_status().minority_may_fail; },
                         20 * kNsPerSecond);
  }
  // Sends commands of one session, one at a time. Returns how many were answered.
  uint64_t write(uint64_t first, uint64_t count) {
    const uint64_t lead = c().wait_for_leader();
    if (lead == 0) return 0;
    TestClient client(c(), lead);
    const bool is_open = session_.is_zero() ? client.create(1, 7) : client.resume(1, session_, 7);
    if (!is_open) return 0;
    session_ = client.session(1);
    uint64_t done = 0;
    for (uint64_t id = first; id < first + count; ++id) {
      client.command(1, id);
      const auto answered = [&] { return client.all<wire::Response>().size() > done; };
      if (!c().run_until(answered, 10 * kNsPerSecond)) break;
      ++done;
    }
    return done;
  }
  size_t ops(uint64_t id) { return c().ledger(id).ops.size(); }
  void lose(uint64_t id) {
    c().kill(id);
    c().wipe(id);
  }

  NodeHarness cluster_{3, with_witness};
  Uuid session_;
};

TEST_F(WitnessClusterTest, SurvivesTheLossOfTheLeader) {
  ASSERT_EQ(write(1, 10), 10u);
  ASSERT_TRUE(tolerates_a_loss());
  const uint64_t lost = c().wait_for_leader(), left = 3 - lost;
  lose(lost);
  ASSERT_EQ(c().wait_for_leader(), left);
  EXPECT_EQ(ops(left), 10u);
  EXPECT_EQ(write(11, 10), 10u);
  EXPECT_FALSE(c().node(left).raft_status().minority_may_fail) << "there is one copy";
}

TEST_F(WitnessClusterTest, SurvivesTheLossOfTheFollower) {
  ASSERT_EQ(write(1, 10), 10u);
  ASSERT_TRUE(tolerates_a_loss());
  const uint64_t left = c().wait_for_leader();
  lose(3 - left);
  EXPECT_EQ(write(11, 10), 10u);
  EXPECT_EQ(c().wait_for_leader(), left);
  EXPECT_FALSE(c().node(left).raft_status().minority_may_fail) << "there is one copy";
}

TEST_F(WitnessClusterTest, SurvivesTheLossOfTheWitness) {
  ASSERT_EQ(write(1, 10), 10u);
  ASSERT_TRUE(tolerates_a_loss());
  const uint64_t lead = c().wait_for_leader();
  lose(kWitness);
  EXPECT_EQ(write(11, 10), 10u);
  c().run(kNsPerSecond);
  EXPECT_FALSE(c().node(lead).raft_status().minority_may_fail) << "another loss stops it";
}

// A member that was down catches up, and then any other member may be lost.
TEST_F(WitnessClusterTest, ToleratesALossAgainWhenTheOtherMemberReturns) {
  ASSERT_EQ(write(1, 10), 10u);
  const uint64_t lead = c().wait_for_leader(), away = 3 - lead;
  c().kill(away);
  ASSERT_EQ(write(11, 10), 10u);
  c().start(away);
  ASSERT_TRUE(tolerates_a_loss());
  lose(lead);
  ASSERT_EQ(c().wait_for_leader(), away);
  EXPECT_EQ(ops(away), 20u);
  EXPECT_EQ(write(21, 10), 10u);
}

// A member that lacks committed entries does not lead, even after the witness has restarted.
TEST_F(WitnessClusterTest, AMemberThatLacksCommittedEntriesCannotLead) {
  ASSERT_EQ(write(1, 10), 10u);
  const uint64_t lead = c().wait_for_leader(), away = 3 - lead;
  c().kill(away);
  ASSERT_EQ(write(11, 10), 10u);
  c().kill(lead);
  c().kill(kWitness);
  c().start(kWitness);
  c().start(away);
  c().run(20 * kNsPerSecond);
  EXPECT_FALSE(c().node(away).serving());
  c().start(lead);
  EXPECT_EQ(c().wait_for_leader(), lead);
  EXPECT_EQ(write(21, 1), 1u);
}

TEST_F(WitnessClusterTest, TheWitnessKeepsNoDataAndSaysWhoLeads) {
  ASSERT_EQ(write(1, 100), 100u);
  const uint64_t lead = c().wait_for_leader();
  EXPECT_LT(c().disk(kWitness).used_bytes(), 2u << 20);
  EXPECT_EQ(c().node(kWitness).raft().log_bytes(), 0u);
  TestClient client(c(), kWitness);
  client.send(wire::Query{0, 1, "ledger", Bytes(), wire::Consistency::stale});
  c().settle();
  const auto answer = client.last<wire::QueryResponse>();
  ASSERT_TRUE(answer);
  EXPECT_EQ(answer->status, RAFTCS_ERR_NOT_LEADER);
  EXPECT_EQ(answer->leader.id, NodeId(lead));
}

// Machines stop, start, hang and are isolated in any order. Every acknowledged command must
// survive. When the leader reports that a member may be lost, the test destroys one with its disk.
class WitnessFaultsTest : public WitnessClusterTest, public testing::WithParamInterface<uint64_t> {
 protected:
  void disturb(Prng& prng) {
    const uint64_t id = prng.below(3) + 1;
    switch (prng.below(6)) {
      case 0:
      case 1:
        return c().up(id) ? c().kill(id) : c().start(id);
      case 2:
        return c().isolate(id, prng.below(2) == 0);
      case 3:
        return c().hold_log(id, prng.below(2) == 0);
      case 4:
        return c().slow_log(id, static_cast<DurationNs>(prng.below(400)) * kMs);
      default:
        return c().run(static_cast<DurationNs>(prng.below(3000)) * kMs);
    }
  }
  void heal(uint64_t id) {
    c().isolate(id, false);
    c().hold_log(id, false);
    c().slow_log(id, 0);
    if (!c().up(id)) c().start(id);
  }
  // Sends commands from a new client, waits briefly, and counts those that were answered.
  void try_to_write(uint64_t count) {
    for (uint64_t id = 1; id <= 2; ++id) {
      if (!c().up(id) || !c().node(id).serving()) continue;
      TestClient client(c(), id);
      if (!client.create(1, ++secrets_)) continue;
      for (uint64_t n = 1; n <= count; ++n) client.command(1, n);
      c().run(200 * kMs);
      answered_ += client.all<wire::Response>().size();
    }
  }

  uint64_t secrets_ = 100;
  size_t answered_ = 0;
};

TEST_P(WitnessFaultsTest, LosesNoWriteAndToleratesALossWhenItReportsSo) {
  Prng prng(GetParam());
  ASSERT_EQ(write(1, 1), 1u);
  for (int step = 0; step < 40; ++step) {
    disturb(prng);
    try_to_write(3);
  }
  for (uint64_t id = 1; id <= 3; ++id) heal(id);
  ASSERT_TRUE(tolerates_a_loss());
  try_to_write(3);
  const uint64_t lost = prng.below(3) + 1;
  ASSERT_TRUE(tolerates_a_loss());
  lose(lost);
  const uint64_t lead = c().wait_for_leader();
  ASSERT_TRUE(lead == 1 || lead == 2) << "lost " << lost;
  EXPECT_GE(ops(lead), answered_ + 1);
  session_ = Uuid();  // the old session was idle for too long
  EXPECT_EQ(write(2, 5), 5u);
}

INSTANTIATE_TEST_SUITE_P(Seeds, WitnessFaultsTest, testing::Range<uint64_t>(1, 13));

// Persisting the witness's vote takes longer than an election timeout.
TEST_F(WitnessClusterTest, ItsDiskMayBeSlowerThanAnElection) {  // kQuickElections, kDoublingsMax
  ASSERT_TRUE(tolerates_a_loss());
  ASSERT_EQ(write(1, 3), 3u);
  c().slow_log(kWitness, 3 * c().options(kWitness).election_timeout_ns);
  const uint64_t lead = c().wait_for_leader(), left = 3 - lead;
  lose(lead);
  ASSERT_TRUE(c().run_until([&] { return c().node(left).info().leads; }, 30 * kNsPerSecond));
  EXPECT_EQ(write(4, 3), 3u);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
