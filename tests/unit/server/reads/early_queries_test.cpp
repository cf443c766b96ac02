// early_queries_test.cpp: a query runs during its read round, and replies only after it (RD-08).
#include <gtest/gtest.h>

#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

struct CutOffLeader {
  CutOffLeader() {
    cluster.run(100 * kMs);
    cluster.isolate(leader);
  }
  void ask(const Bytes& payload = {}) {
    client.send(wire::Query{0, 5, "ledger", payload, wire::Consistency::linearizable});
    cluster.run(20 * kMs);
  }
  std::vector<wire::QueryResponse> replies() { return client.all<wire::QueryResponse>(); }

  NodeHarness cluster{3};
  const uint64_t leader = cluster.wait_for_leader();
  TestClient client{cluster, leader};
};

TEST(EarlyQueries, RD_08_AResultWaitsOnlyForTheRound) {
  CutOffLeader t;
  t.ask();
  EXPECT_TRUE(t.replies().empty());
  t.cluster.hold_apply(t.leader);  // so the query must already have run
  t.cluster.isolate(t.leader, false);
  t.cluster.run(200 * kMs);
  ASSERT_EQ(t.replies().size(), 1u);
  EXPECT_EQ(t.replies()[0].status, RAFTCS_OK);
}

TEST(EarlyQueries, RD_08_ADeposedLeaderDiscardsResultsAndFailures) {
  for (const bool ends_after_round : {false, true}) {
    CutOffLeader t;
    t.cluster.hold_apply(t.leader, ends_after_round);
    const uint64_t too_large = wire::Limits().payload_bytes_max + 1;
    t.ask();
    t.ask(Bytes::copy(&too_large, sizeof too_large));
    t.cluster.run(2000 * kMs);
    t.cluster.hold_apply(t.leader, false);
    t.cluster.run(20 * kMs);
    ASSERT_EQ(t.replies().size(), 2u);
    for (const wire::QueryResponse& reply : t.replies())
      EXPECT_EQ(reply.status, RAFTCS_ERR_NO_LEADER);
  }
}

TEST(EarlyQueries, NoQueryOvertakesOneThatWaitsForItsRound) {
  CutOffLeader t;
  wire::Query first{0, 4, "ledger", Bytes(), wire::Consistency::linearizable};
  first.min_index = Index(1000);  // above the applied index, so it waits
  t.client.send(first);
  t.cluster.run(20 * kMs);
  t.ask();
  t.cluster.hold_apply(t.leader);
  t.cluster.isolate(t.leader, false);
  t.cluster.run(200 * kMs);
  ASSERT_EQ(t.replies().size(), 0u) << "the second query has run before its round";
  t.cluster.hold_apply(t.leader, false);
  t.cluster.run(20 * kMs);
  EXPECT_EQ(t.replies().size(), 2u);
}

TEST(EarlyQueries, RD_08_AQuerySeesWhatWasCommittedAtItsArrival) {
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader();
  TestClient client(cluster, leader);
  ASSERT_TRUE(client.create(1, 7));
  cluster.hold_apply(leader);
  client.command(1, 1);
  cluster.run(50 * kMs);
  client.send(wire::Query{1, 5, "ledger", Bytes(), wire::Consistency::linearizable});
  cluster.run(50 * kMs);
  cluster.hold_apply(leader, false);
  cluster.run(50 * kMs);
  ASSERT_EQ(client.all<wire::Response>().size(), 1u);
  ASSERT_EQ(client.all<wire::QueryResponse>().size(), 1u);
  EXPECT_GE(client.all<wire::QueryResponse>()[0].index, client.all<wire::Response>()[0].index);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
