// relay_routes_test.cpp: a client that cannot reach the leader relays through another member, and
// connects directly again as soon as it can. The servers are scripted.
#include "client/route.hpp"
#include "tests/unit/client/fake_server.hpp"

namespace raftcs::client::testing::TEST_FILE {
namespace {

// The client knows only B. The leader is A, which does not answer.
struct UnreachableLeader : World {
  UnreachableLeader() {
    members = {{NodeId(1), kA, true}, {NodeId(2), kB, true}};
    s = engine.add(options_for({kB}));
    engine.open(s, now);
    direct_to_b = last_link();
    give(direct_to_b, welcome_of(direct_to_b, 1));
  }
  wire::Welcome relayed_welcome(LinkId link) {
    wire::Welcome w = welcome_of(link, 1);
    w.node = NodeId(1);
    w.relayed_by = NodeId(2);
    return w;
  }
  // Runs until the session is bound through B.
  void go_through_b() {
    run(1'200 * kMs);
    relay = link_to(kB);
    ASSERT_NE(relay, direct_to_b);
    const auto hello = get<wire::Hello>(relay);
    ASSERT_TRUE(hello && hello->for_leader);
    give(relay, relayed_welcome(relay));
    channel = serve(relay);
  }
  SessionHandle s = 0;
  LinkId direct_to_b = 0, relay = 0;
  wire::Channel channel = 0;
};

// Five members, of which a firewall lets the client reach only B. B has the session, and crashes.
struct OnlyMember : World {
  enum class Firewall { drops, rejects };
  enum class Member { down, without_leader, relaying, leading };

  OnlyMember(Firewall kind, uint64_t seed, const Bytes* token = nullptr)
      : World(seed), firewall(kind) {
    members = {{NodeId(1), kA, true}, {NodeId(2), kB, true}};
    for (uint64_t id = 3; id <= 5; ++id)
      members.push_back({NodeId(id), "tcp://blocked:" + std::to_string(id), true});
    s = engine.add(options_for({kB}));
    if (token != nullptr) {
      EXPECT_TRUE(engine.resume(s, *token, now).is_ok());
      return;
    }
    engine.open(s, now);
    serve(last_link());
    run(2 * kNsPerSecond);
    engine.link_down(last_link(), now);
  }
  bool is_connected() { return engine.info(s).state == SessionState::connected; }
  void pass(DurationNs span, Member b) {
    for (const Mono end = now + span; now < end && !is_connected(); run(10 * kMs))
      for (const LinkId link : std::vector<LinkId>(opened)) answer(link, b);
  }
  void answer(LinkId link, Member b) {
    if (endpoint_of[link] != kB || b == Member::down) {
      const bool is_refused = endpoint_of[link] == kB || firewall == Firewall::rejects;
      if (is_refused && get_hello(link)) engine.link_down(link, now);
      return;
    }
    const uint64_t leader = b == Member::relaying ? 1 : b == Member::leading ? 2 : 0;
    for (const wire::ClientMessage& m : std::exchange(inbox[link], {})) {
      if (const auto* hello = std::get_if<wire::Hello>(&m)) {
        wire::Welcome welcome = welcome_of(link, leader);
        if (hello->for_leader && b == Member::relaying)
          welcome.relayed_by = std::exchange(welcome.node, NodeId(1));
        greeter[link] = welcome.node;
        give(link, welcome);
      } else if (const auto* ask = std::get_if<wire::ContinueSession>(&m)) {
        if (greeter[link] == NodeId(leader))
          give(link, wire::SessionContinued{ask->channel, ask->nonce, 9'000, RequestId(0)});
        else
          give(link, wire::SessionRejected{ask->channel, ask->nonce, wire::RejectReason::not_leader,
                                           hint(leader), 0, "", HolderId()});
      }
    }
  }

  const Firewall firewall;
  SessionHandle s = 0;
  std::map<LinkId, NodeId> greeter;
};

}  // namespace

// A round of the other addresses takes about as long as the session lasts.
TEST(Detours, TheLastMemberThatWorkedIsRetriedConcurrentlyWithBlockedOnes) {
  using enum OnlyMember::Member;
  for (const auto firewall : {OnlyMember::Firewall::drops, OnlyMember::Firewall::rejects}) {
    for (const auto role : {relaying, leading}) {
      for (uint64_t step = 1; step <= 24; ++step) {
        OnlyMember w(firewall, step);
        w.pass(static_cast<DurationNs>(step) * 250 * kMs, down);
        w.pass(500 * kMs, without_leader);
        w.pass(2 * kNsPerSecond, role);
        EXPECT_TRUE(w.is_connected()) << "down for " << step * 250 << " ms";
      }
    }
  }
}

TEST(Detours, AResumedSessionRetriesTheFirstMemberThatAnswered) {
  using enum OnlyMember::Member;
  OnlyMember earlier(OnlyMember::Firewall::drops, 1);
  const Bytes token = *earlier.engine.export_session(earlier.s);
  for (uint64_t step = 1; step <= 24; ++step) {
    OnlyMember w(OnlyMember::Firewall::drops, step, &token);
    w.pass(static_cast<DurationNs>(step) * 250 * kMs, without_leader);
    w.pass(2 * kNsPerSecond, relaying);
    EXPECT_TRUE(w.is_connected()) << "without a leader for " << step * 250 << " ms";
  }
}

TEST(Detours, ALastMemberWithoutALeaderNeitherHidesOthersNorIsFlooded) {
  OnlyMember w(OnlyMember::Firewall::drops, 1);
  w.pass(30 * kNsPerSecond, OnlyMember::Member::without_leader);
  std::map<std::string, size_t> dials;
  for (const LinkId link : w.opened) ++dials[w.endpoint_of[link]];
  for (const wire::MemberInfo& member : w.members) EXPECT_GE(dials[member.client_address], 2U);
  EXPECT_LE(dials[kB], 70U);
}

TEST(Detours, AClientRelaysThroughAMemberWhenTheLeaderIsUnreachable) {
  UnreachableLeader w;
  EXPECT_EQ(w.endpoint_of[w.last_link()], kA) << "the leader itself comes first";
  EXPECT_FALSE(w.get<wire::Hello>(w.last_link())->for_leader);
  w.submit(w.s, 1);
  w.go_through_b();
  const auto state = [&] {
    std::string text;
    while (const auto e = w.event(EventKind::state)) text = e->data.str();
    return text;
  }();
  EXPECT_NE(state.find("\"relayed_by\":2"), std::string::npos) << state;
  ASSERT_TRUE(w.get<wire::Request>(w.relay));
  w.give(w.relay, wire::Response{w.channel, RequestId(1), 0, {}, Index(1)});
  EXPECT_ENDED(w, 1, RAFTCS_OK, RAFTCS_OUTCOME_APPLIED);
  w.admin(w.s, 2, "");
  EXPECT_TRUE(w.get<wire::Admin>(w.relay)) << "what is for the leader goes there, too";
  w.admin(w.s, 3, kA);
  EXPECT_EQ(w.count<wire::Admin>(w.relay), 0u) << "what names a server goes to that one only";
}

TEST(Detours, AClientStopsRelayingAsSoonAsTheLeaderAnswers) {
  UnreachableLeader w;
  w.go_through_b();
  w.submit(w.s, 1);
  const size_t before = w.opened.size();
  while (w.opened.size() == before) w.run(100 * kMs);
  const LinkId straight = w.link_to(kA);
  ASSERT_GT(straight, w.relay);
  w.serve_again(straight);
  const auto again = w.get<wire::Request>(straight);
  ASSERT_TRUE(again);
  EXPECT_EQ(again->id, RequestId(1));
}

TEST(Detours, AClientReconnectsWhenItsRelayLosesTheLeader) {
  UnreachableLeader w;
  w.go_through_b();
  w.submit(w.s, 1);
  w.admin(w.s, 2, "");
  w.run(0);
  w.give(w.relay, w.welcome_of(w.relay));  // B answers as itself, and knows no leader
  const auto lost = w.event(EventKind::admin_reply);
  ASSERT_TRUE(lost);
  EXPECT_EQ(lost->outcome, static_cast<int32_t>(RAFTCS_OUTCOME_UNKNOWN));
  EXPECT_EQ(w.engine.info(w.s).state, SessionState::connecting_existing);
  w.run(500 * kMs);
  size_t asked = 0;
  for (const LinkId link : w.opened) asked += w.count<wire::ContinueSession>(link);
  EXPECT_GT(asked, 0u) << "it looks for the next leader";
  EXPECT_EQ(w.engine.info(w.s).outstanding, 1u);
}

// The relay may be the only reachable member, and an attempt at any other costs seconds.
TEST(Detours, ALostRelayIsRetriedOnEverySecondAttempt) {
  const Addresses all = {&kA, &kB, &kC};
  const Way relay{kB, true};
  Route route;
  route.target = relay;
  route.choose(all, {});
  route.arrived(true);
  for (int attempt = 0; attempt < 6; ++attempt)
    EXPECT_EQ(route.choose(all, {kA}) == relay, attempt % 2 == 0) << attempt;
}

// `raftcs status` asks the servers one by one, and then the leader.
TEST(Detours, AMemberFirstContactedByAnAdminCallCanRelay) {
  World w;
  w.members = {{NodeId(1), kA, true}, {NodeId(2), kB, true}};
  const SessionHandle s = w.engine.add(options_for({kB}));
  w.admin(s, 1, kB);
  const LinkId named = w.last_link();
  w.give(named, w.welcome_of(named, 1));
  w.admin(s, 2, "", w.now + 2 * kNsPerSecond);
  w.run(1'200 * kMs);
  const LinkId relay = w.link_to(kB);
  ASSERT_NE(relay, named);
  const auto hello = w.get<wire::Hello>(relay);
  EXPECT_TRUE(hello && hello->for_leader);
}

// Such an address may be on another network, which this client's commands must not use.
TEST(Detours, AnAddressKnownOnlyFromAnAdminCallIsNotUsedAsARelay) {
  const std::string elsewhere = "tcp://elsewhere:2";
  UnreachableLeader w;
  w.admin(w.s, 1, elsewhere);
  const LinkId named = w.last_link();
  ASSERT_EQ(w.endpoint_of[named], elsewhere);
  wire::Welcome welcome = w.welcome_of(named, 1);
  welcome.node = NodeId(2);
  w.give(named, welcome);
  w.engine.link_down(w.direct_to_b, w.now);
  w.run(5 * kNsPerSecond);
  for (const LinkId link : w.opened) EXPECT_TRUE(link == named || w.endpoint_of[link] != elsewhere);
}

// The member sends its own Welcome, so the client behaves as if there were no relay.
TEST(Detours, AMemberOfAnOlderReleaseDoesNotRelay) {
  UnreachableLeader w;
  w.submit(w.s, 1, "x", w.now + 8 * kNsPerSecond);
  for (int i = 0; i < 90; ++i) {
    w.run(100 * kMs);
    for (const LinkId link : std::vector<LinkId>(w.opened)) {
      if (w.endpoint_of[link] != kB) continue;
      if (w.get_hello(link)) w.give(link, w.welcome_of(link, 1));
      if (const auto m = w.get<wire::CreateSession>(link))
        w.give(link, wire::SessionRejected{m->channel, m->nonce, wire::RejectReason::not_leader,
                                           w.hint(1), 0, "", HolderId()});
    }
  }
  const auto e = w.event(EventKind::reply);
  ASSERT_TRUE(e);
  EXPECT_EQ(e->outcome, static_cast<int32_t>(RAFTCS_OUTCOME_NOT_APPLIED));
  EXPECT_NE(e->text.find("the leader, member 1, cannot be reached from here"), std::string::npos)
      << e->text;
  EXPECT_LE(w.opened.size(), 20u) << "no tight loop";
}

}  // namespace raftcs::client::testing::TEST_FILE
