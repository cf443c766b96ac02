// limits_test.cpp: the engine's limits on counts and sizes, tested at their real values.
#include <set>

#include "client/directory.hpp"
#include "client/pending.hpp"
#include "client/token.hpp"
#include "tests/unit/client/fake_server.hpp"

namespace raftcs::client::testing::TEST_FILE {

// Id 1 stays unanswered. Later commands continue until the ids span kSpanFactor windows.
TEST(ClientLimits, AnUnansweredCommandBoundsTheSpanOfRequestIds) {
  SessionOptions o = options_for({kA});
  o.window_max = 2;
  Bound w(o);
  for (uint64_t op = 1; op <= 100; ++op) w.submit(w.s, op);
  ASSERT_EQ(w.get<wire::Request>(w.link)->id, RequestId(1));
  uint64_t highest = 1;
  while (auto r = w.get<wire::Request>(w.link)) {
    highest = r->id.value;
    w.give(w.link, wire::Response{w.ch, r->id, 0, {}, Index(1)});
  }
  EXPECT_EQ(highest, o.window_max * kSpanFactor);
  w.give(w.link, wire::Response{w.ch, RequestId(1), 0, {}, Index(1)});
  EXPECT_EQ(w.get<wire::Request>(w.link)->id, RequestId(highest + 1));
}

TEST(ClientLimits, TheRetryDelayFromAServerIsCapped) {  // kRetryAfterMsMax
  World w;
  const SessionHandle s = w.engine.add(options_for({kA}));
  w.engine.open(s, w.now);
  const LinkId link = w.last_link();
  ASSERT_TRUE(w.get_hello(link));
  w.give(link, w.welcome_of(link));
  const auto asked = w.get<wire::CreateSession>(link);
  ASSERT_TRUE(asked);
  wire::SessionRejected r;
  r.channel = asked->channel;
  r.nonce = asked->nonce;
  r.retry_after_ms = UINT64_MAX;
  w.give(link, r);
  const Mono rejected = w.now;
  while (w.opened.size() == 1 && w.count<wire::CreateSession>(link) == 0) w.run(kNsPerSecond);
  EXPECT_GE(w.now - rejected, 60 * kNsPerSecond);
  EXPECT_LE(w.now - rejected, 76 * kNsPerSecond);
}

// A timeout that a server reports must not overflow 64 bits.
TEST(ClientLimits, TheLargestSessionTimeoutDoesNotOverflow) {
  Token token;
  token.session = uuid_of(7);
  token.proof = uuid_of(8);
  token.next_id = 3;
  token.timeout_ms = UINT64_MAX;
  token.unanswered = {{1, command_digest("kv", Bytes::copy("p1"))},
                      {2, command_digest("kv", Bytes::copy("p2"))}};
  World w;
  const SessionHandle s = w.engine.add(options_for({kA}));
  ASSERT_TRUE(w.engine.resume(s, encode_token(token), w.now).is_ok());
  const LinkId link = w.last_link();
  const wire::Channel ch = w.serve_again(link, 0, UINT64_MAX);
  w.submit(s, 1, "p1");
  EXPECT_EQ(w.get<wire::Request>(link)->id, RequestId(1));
  w.give(link, wire::Response{ch, RequestId(1), 0, {}, Index(1)});
  w.run(kNsPerSecond);
  w.submit(s, 2, "p2");
  EXPECT_EQ(w.get<wire::Request>(link)->id, RequestId(2)) << "it was not given up";
}

// With a wide window, more than kFreshGapMin ids can be in flight. A reused id would give a command
// the reply of another command.
TEST(ClientLimits, IdsAfterAResumeStartAboveAllThatMayBeInFlight) {
  for (const uint32_t window : {1u, 1'024u, 4'096u, 1'000'000u}) {
    Bound first;
    const auto token = first.engine.export_session(first.s);
    SessionOptions o = options_for({kA});
    o.window_max = window;
    World w(2);
    const SessionHandle s = w.engine.add(o);
    ASSERT_TRUE(w.engine.resume(s, *token, w.now).is_ok());
    const LinkId link = w.last_link();
    w.serve_again(link, 100);
    w.submit(s, 1);
    const auto r = w.get<wire::Request>(link);
    ASSERT_TRUE(r);
    EXPECT_EQ(r->id.value, 101 + std::clamp<uint64_t>(window * kSpanFactor, 16'384, 65'536));
  }
}

// There are more servers than the client remembers as tried (kTriedMax).
TEST(ClientLimits, EachOfManyServersIsTried) {
  std::vector<std::string> endpoints;
  for (int i = 0; i < 300; ++i) endpoints.push_back("tcp://server:" + std::to_string(i + 1));
  SessionOptions o = options_for(endpoints);
  o.connect_timeout_ns = 10 * kMs;
  World w;
  w.engine.open(w.engine.add(o), w.now);
  std::set<std::string> tried;
  for (int i = 0; i < 450 && tried.size() < endpoints.size(); ++i) {
    w.run(kNsPerSecond);
    for (const auto& [link, endpoint] : w.endpoint_of) tried.insert(endpoint);
  }
  EXPECT_EQ(tried.size(), endpoints.size());
}

TEST(ClientLimits, OnlyTheLatestSixteenFormerMembersAreRemembered) {  // kFormerMax
  Cluster cluster;
  for (uint64_t i = 1; i <= 40; ++i) {
    wire::MemberInfo member;
    member.id = NodeId(i);
    member.client_address = "tcp://member:" + std::to_string(i);
    cluster.learn({}, {member});
  }
  ASSERT_EQ(cluster.former.size(), 16u);
  EXPECT_EQ(cluster.former.front(), "tcp://member:39");
  EXPECT_EQ(cluster.former.back(), "tcp://member:24");
}

// An emptied ring frees its slots beyond kSlotsKept, and the ids continue.
TEST(ClientLimits, IdsContinueAfterTheRingIsEmptied) {
  CommandRing ring;
  for (int round = 0; round < 2; ++round) {
    for (uint64_t id = ring.end(), end = id + 1'000; id < end; ++id) {
      Command c;
      c.slot = Command::Slot::live;
      c.op_id = id;
      EXPECT_EQ(ring.push(std::move(c)), id);
    }
    for (uint64_t id = ring.base(); id < ring.end(); ++id) EXPECT_EQ(ring.take(id).op_id, id);
    EXPECT_TRUE(ring.empty());
  }
  EXPECT_EQ(ring.end(), 2'001u);
}

TEST(ClientLimits, ATokenListsABoundedNumberOfCommands) {
  SessionOptions o = options_for({kA});
  o.outstanding_max = UINT32_MAX;
  Bound w(o);
  for (uint64_t op = 1; op <= kTokenSpanMax; ++op) w.submit(w.s, op);
  const auto token = w.engine.export_session(w.s);
  ASSERT_TRUE(token.is_ok()) << token.status().text();
  World x(2);
  ASSERT_TRUE(x.engine.resume(x.engine.add(options_for({kA})), *token, x.now).is_ok());
  EXPECT_EQ(decode_token(*token)->unanswered.size(), kTokenEntriesMax);

  w.submit(w.s, kTokenSpanMax + 1);
  EXPECT_EQ(w.engine.export_session(w.s).status().code(), RAFTCS_ERR_RESOURCE_LIMIT);
  Token more = *decode_token(*token);
  more.unanswered.push_back({more.next_id++, 1});
  EXPECT_EQ(decode_token(encode_token(more)).status().code(), RAFTCS_ERR_MALFORMED);
}

}  // namespace raftcs::client::testing::TEST_FILE
