// nearest_reads_test.cpp: queries go to the nearest member, and elsewhere when it does not answer.
#include "raftcs_status.h"
#include "tests/unit/client/fake_server.hpp"

namespace raftcs::client::testing::TEST_FILE {
namespace {

SessionOptions nearest_options() {
  SessionOptions o = options_for({kA});
  o.reads_nearest = true;
  return o;
}

// A is the leader and serves the session; B and C are followers.
struct Near : World {
  explicit Near(size_t more_members = 0) {
    for (uint64_t node = 1; node <= 3; ++node)
      members.push_back({NodeId(node), address_of(node), node != 3});
    for (size_t i = 0; i < more_members; ++i)
      members.push_back({NodeId(10 + i), "tcp://more:" + std::to_string(100 + i), true});
    s = engine.add(nearest_options());
    engine.open(s, now);
    link = last_link();
    serve(link);
  }
  // Sends a query, which makes the session connect to the other members. The arguments are the
  // delays with which A, B and C answer the topology request.
  void meet(DurationNs a, DurationNs b, DurationNs c) {
    query(s, 1);
    answer(link);
    for (const std::string& endpoint : {kB, kC}) {
      const LinkId other = link_to(endpoint);
      ASSERT_NE(other, 0u);
      ASSERT_TRUE(get_hello(other));
      give(other, welcome_of(other, 1));
    }
    run(1);
    std::map<DurationNs, std::string> by_time{{a, kA}, {b, kB}, {c, kC}};
    DurationNs passed = 0;
    for (const auto& [after, endpoint] : by_time) {
      now = now + (after - std::exchange(passed, after));
      tell_topology(link_to(endpoint));
    }
  }
  void tell_topology(LinkId to) {
    ASSERT_TRUE(get<wire::TopologyRequest>(to));
    give(to, wire::Topology{hint(1), members});
  }
  // Answers the query that was sent on this link. Returns false if there is none.
  bool answer(LinkId at, raftcs_status_t status = RAFTCS_OK) {
    const auto asked = get<wire::Query>(at);
    if (!asked) return false;
    last = *asked;
    wire::QueryResponse r;
    r.channel = asked->channel;
    r.correlation = asked->correlation;
    r.status = status;
    give(at, r);
    return true;
  }
  SessionHandle s = 0;
  LinkId link = 0;
  wire::Query last;
};

TEST(Nearby, QueriesGoToTheNearestMemberOutsideOfTheSession) {
  Near w;
  w.meet(30 * kMs, 20 * kMs, 5 * kMs);
  w.query(w.s, 2);
  ASSERT_TRUE(w.answer(w.link_to(kC)));
  EXPECT_EQ(w.last.channel, 0u);
  EXPECT_EQ(w.last.consistency, wire::Consistency::linearizable);
  w.submit(w.s, 3);
  EXPECT_TRUE(w.get<wire::Request>(w.link));
}

TEST(Nearby, QueriesUseTheSessionWhenTheLeaderIsNearest) {
  Near w;
  w.meet(1 * kMs, 20 * kMs, 5 * kMs);
  w.query(w.s, 2);
  ASSERT_TRUE(w.answer(w.link));
  EXPECT_NE(w.last.channel, 0u);
}

TEST(Nearby, AMemberThatRejectsAQueryIsAvoidedForASecond) {
  Near w;
  w.meet(30 * kMs, 20 * kMs, 5 * kMs);
  w.query(w.s, 2);
  ASSERT_TRUE(w.answer(w.link_to(kC), RAFTCS_ERR_NOT_LEADER));
  ASSERT_TRUE(w.answer(w.link_to(kB), RAFTCS_ERR_NO_LEADER));
  ASSERT_TRUE(w.answer(w.link));
  EXPECT_NE(w.last.channel, 0u);
  w.now = w.now + 1'001 * kMs;  // kAvoidMemberNs
  w.query(w.s, 3);
  EXPECT_TRUE(w.answer(w.link_to(kC)));
  EXPECT_EQ(w.count_events(EventKind::query_reply), 3u);
}

TEST(Nearby, AMemberWhoseConnectionIsLostIsReplacedAtOnce) {
  Near w;
  w.meet(30 * kMs, 20 * kMs, 5 * kMs);
  w.query(w.s, 2);
  ASSERT_EQ(w.count<wire::Query>(w.link_to(kC)), 1u);
  w.engine.link_down(w.link_to(kC), w.now);
  EXPECT_TRUE(w.answer(w.link_to(kB)));
}

TEST(Nearby, AnUnresponsiveMemberIsReplacedAfterATimeout) {
  Near w;
  w.meet(30 * kMs, 20 * kMs, 5 * kMs);
  w.query(w.s, 2);
  ASSERT_EQ(w.count<wire::Query>(w.link_to(kC)), 1u);
  w.run(1'500 * kMs);
  EXPECT_TRUE(w.answer(w.link_to(kB)));
  EXPECT_EQ(w.count_events(EventKind::query_reply), 2u);
}

// Time passes, and all members answer everything but queries.
void run_alive(Near& w, DurationNs time_ns) {
  for (; time_ns > 0; time_ns -= 100 * kMs) {
    w.run(100 * kMs);
    for (const std::string& endpoint : {kA, kB, kC}) w.answer_probes(w.link_to(endpoint));
  }
}

wire::QueryResponse result_of(const wire::Query& query) {
  wire::QueryResponse response;
  response.correlation = query.correlation;
  return response;
}

TEST(Nearby, AHungReplicaIsAvoidedUntilItAnswers) {
  for (const std::string& hung : {kA, kC}) {  // the leader, a follower
    Near w;
    w.meet(hung == kA ? kMs : 30 * kMs, 20 * kMs, hung == kC ? kMs : 30 * kMs);
    w.query(w.s, 2, w.now + 600 * kMs);
    const auto overdue = w.get<wire::Query>(w.link_to(hung));
    ASSERT_TRUE(overdue);
    run_alive(w, 400 * kMs);
    ASSERT_TRUE(w.answer(w.link_to(kB))) << "before the deadline";
    run_alive(w, 3'000 * kMs);
    w.query(w.s, 3);
    ASSERT_TRUE(w.answer(w.link_to(kB)));
    w.give(w.link_to(hung), result_of(*overdue));
    w.query(w.s, 4);
    EXPECT_TRUE(w.answer(w.link_to(hung)));
    EXPECT_EQ(w.count_events(EventKind::query_reply), 4u);
  }
}

TEST(Nearby, TheFirstResultOfASlowQueryCounts) {
  Near w;
  w.meet(30 * kMs, 20 * kMs, 5 * kMs);
  w.query(w.s, 2);
  const auto slow = w.get<wire::Query>(w.link_to(kC));
  ASSERT_TRUE(slow);
  run_alive(w, 1'500 * kMs);
  w.give(w.link_to(kC), result_of(*slow));
  EXPECT_EQ(w.count_events(EventKind::query_reply), 2u);
  EXPECT_TRUE(w.answer(w.link_to(kB)));
  EXPECT_EQ(w.count_events(EventKind::query_reply), 2u);
}

TEST(Nearby, AQueryThatFailsInThePluginGoesToOneMoreMember) {
  Near w;
  w.meet(30 * kMs, 20 * kMs, 5 * kMs);
  w.query(w.s, 2);
  ASSERT_TRUE(w.answer(w.link_to(kC), RAFTCS_ERR_PLUGIN_FAILED));
  ASSERT_TRUE(w.answer(w.link_to(kB), RAFTCS_ERR_PLUGIN_FAILED));
  EXPECT_EQ(w.count_events(EventKind::query_reply), 2u);
}

TEST(Leaderless, StaleQueriesDoNotWaitForLeaderDiscovery) {
  for (uint64_t seed = 1; seed <= 6; ++seed) {  // the search begins at any endpoint
    World w(seed);
    const SessionHandle s = w.engine.add(options_for({kA, kB, kC}));
    w.engine.open(s, w.now);
    w.query(s, 1, Mono::never(), wire::Consistency::stale);
    w.run(100 * kMs);
    const LinkId survivor = w.link_to(kC);
    ASSERT_NE(survivor, 0u);
    w.give(survivor, w.welcome_of(survivor));
    for (uint64_t op = 2; op < 30; ++op) {
      const auto asked = w.get<wire::Query>(survivor);
      ASSERT_TRUE(asked) << op;
      w.give(survivor, result_of(*asked));
      w.run(300 * kMs);
      w.query(s, op, Mono::never(), wire::Consistency::stale);
    }
    w.engine.close(s, true, w.now);
    w.run(20 * kNsPerSecond);
    EXPECT_EQ(w.closed.size(), w.opened.size());
  }
}

TEST(Leaderless, ARefusedQueryTriesEachMemberAndDelaysNoOther) {
  Near w;
  w.engine.link_down(w.link, w.now);
  w.query(w.s, 1, Mono::never(), wire::Consistency::stale);
  const LinkId first = std::min(w.link_to(kB), w.link_to(kC));
  const LinkId second = std::max(w.link_to(kB), w.link_to(kC));
  for (const LinkId link : {first, second}) w.give(link, w.welcome_of(link));
  for (const LinkId link : {first, second}) ASSERT_TRUE(w.answer(link, RAFTCS_ERR_NO_LEADER));
  EXPECT_FALSE(w.answer(first)) << "it pauses";
  w.query(w.s, 2, Mono::never(), wire::Consistency::stale);
  EXPECT_TRUE(w.answer(first));
  w.run(200 * kMs);
  EXPECT_TRUE(w.answer(first));
}

TEST(Nearby, BoundedQueriesAreSentAsLinearizableForOlderServers) {
  Bound w;
  Engine::Call call;
  call.session = w.s;
  call.op_id = 1;
  call.service = "kv";
  call.kind = Engine::Call::Kind::query;
  call.consistency = wire::Consistency::stale;
  call.max_age_ms = 50;
  call.min_index = Index(7);
  w.engine.call(call, w.now);
  const auto asked = w.get<wire::Query>(w.link);
  ASSERT_TRUE(asked);
  EXPECT_EQ(asked->consistency, wire::Consistency::linearizable);
  EXPECT_EQ(asked->max_age_ms, 50u);
  EXPECT_EQ(asked->min_index, Index(7));
  EXPECT_EQ(asked->cluster, kCluster);
}

TEST(Nearby, AtMostSixteenMembersAreProbed) {  // kNearbyMax = 16
  Near w(20);
  w.query(w.s, 1);
  EXPECT_EQ(w.opened.size(), 16u);
}

TEST(Nearby, AClosedClientLeavesNoConnection) {
  Near w;
  w.meet(30 * kMs, 20 * kMs, 5 * kMs);
  w.engine.close(w.s, true, w.now);
  w.run(20 * kNsPerSecond);
  EXPECT_EQ(w.closed.size(), w.opened.size());
}

}  // namespace
}  // namespace raftcs::client::testing::TEST_FILE
