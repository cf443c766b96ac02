// untaken_test.cpp: events that a program has not taken yet, and the replies that it can still
// collect after a crash.
#include "client/pending.hpp"
#include "client/token.hpp"
#include "tests/unit/client/fake_server.hpp"

namespace raftcs::client::testing::TEST_FILE {
namespace {

// A program that takes its events only when the test says so.
struct Program : Bound {
  explicit Program(uint32_t window_max = 1'024) : Bound(options(window_max)) { takes = false; }

  static SessionOptions options(uint32_t window_max) {
    SessionOptions o = options_for({kA});
    o.window_max = window_max;
    o.outstanding_max = 100;
    return o;
  }
  void take_all() {
    pump();
    for (const Event& e : std::exchange(events, {})) engine.taken(e.session, e.life, e.request);
  }
  void answer(uint64_t id) {
    give(link, wire::Response{ch, RequestId(id), 0, Bytes::copy("r"), Index(id)});
  }
  void refuse(uint64_t id, bool is_logged) {
    wire::RequestError error;
    error.channel = ch;
    error.id = RequestId(id);
    error.status = is_logged ? RAFTCS_ERR_RESOURCE_LIMIT : RAFTCS_ERR_NOT_FOUND;
    error.retry_after_ms = is_logged ? wire::kNeverAgain : 0;
    give(link, error);
  }
  // Returns the ids under which a client that resumes the session sends these commands.
  std::vector<uint64_t> ids_in_successor(const std::vector<std::string>& payloads) {
    World next(2);
    const SessionHandle resumed = next.engine.add(options_for({kA}));
    EXPECT_TRUE(next.engine.resume(resumed, *engine.export_session(s), next.now).is_ok());
    next.serve_again(next.last_link(), 1);
    std::vector<uint64_t> ids;
    for (const std::string& payload : payloads) {
      next.submit(resumed, ids.size() + 1, payload);
      const auto request = next.get<wire::Request>(next.last_link());
      ids.push_back(request ? request->id.value : 0);
    }
    return ids;
  }
  std::vector<uint64_t> named() {
    const auto token = engine.export_session(s);
    EXPECT_TRUE(token.is_ok()) << token.status().text();
    if (!token.is_ok()) return {};
    const Token told = *decode_token(*token);
    std::vector<uint64_t> ids;
    for (const Token::Entry& e : told.unanswered) ids.push_back(e.id);
    return ids;
  }
  // Submits a command, answers it and takes the event. Returns the request's lowest pending id.
  uint64_t run_one(const std::string& payload = "more") {
    submit(s, ++op, payload);
    const auto r = get<wire::Request>(link);
    if (!r) return 0;
    answer(r->id.value);
    take_all();
    return r->lowest_pending.value;
  }
  uint64_t op = 1'000'000;
};

using Ids = std::vector<uint64_t>;

}  // namespace

// The program may crash before it takes the reply, and would then submit the command again.
TEST(ClientUntaken, AnAnsweredCommandStaysInTheTokenUntilItsEventIsTaken) {
  Program w;
  w.submit(w.s, 1, "incr");
  w.submit(w.s, 2, "incr");
  w.answer(1);
  EXPECT_EQ(w.named(), (Ids{1, 2}));
  w.take_all();
  EXPECT_EQ(w.named(), (Ids{2}));
  w.answer(2);
  EXPECT_EQ(w.named(), (Ids{2}));
  w.take_all();
  EXPECT_EQ(w.named(), Ids{});
}

TEST(ClientUntaken, AResumedSessionCollectsAReplyThatWasNeverTaken) {
  Program w;
  w.submit(w.s, 1, "incr");
  w.answer(1);
  const auto token = w.engine.export_session(w.s);
  ASSERT_TRUE(token.is_ok());
  World x(2);
  const SessionHandle s = x.engine.add(options_for({kA}));
  ASSERT_TRUE(x.engine.resume(s, *token, x.now).is_ok());
  x.submit(s, 1, "incr");
  x.serve_again(x.last_link(), 1);
  EXPECT_EQ(x.get<wire::Request>(x.last_link())->id, RequestId(1));
}

TEST(ClientUntaken, TheTokenListsUnknownOutcomesAndUnappliedCommands) {
  Program w(1);
  w.submit(w.s, 1, "left");
  w.submit(w.s, 2, "waits");
  EXPECT_EQ(w.named(), (Ids{1, 2}));
  EXPECT_TRUE(w.engine.cancel(w.s, 1, w.now));
  EXPECT_TRUE(w.engine.cancel(w.s, 2, w.now));
  EXPECT_EQ(w.named(), (Ids{1, 2}));
  w.take_all();
  EXPECT_EQ(w.named(), Ids{});
}

// Under a new id, the failed command would run after the second one.
TEST(ClientUntaken, AResumedSessionSendsARefusedCommandUnderItsOldId) {
  for (const bool is_logged : {true, false}) {
    Program w;
    w.submit(w.s, 1, "set 1");
    w.submit(w.s, 2, "set 2");
    w.refuse(1, is_logged);
    w.answer(2);
    EXPECT_EQ(w.ids_in_successor({"set 1", "set 2"}), (Ids{1, 2}));
    w.take_all();
    EXPECT_EQ(w.named(), Ids{});
  }
}

// The server holds later commands back until it knows that the refused one will not come again.
TEST(ClientUntaken, AnUntakenRefusalKeepsItsReplyAndDoesNotDelayTheNextCommand) {
  Program w;
  w.submit(w.s, 1, "refused");
  ASSERT_TRUE(w.get<wire::Request>(w.link));
  w.refuse(1, false);
  w.submit(w.s, 2, "next");
  const auto next = w.get<wire::Request>(w.link);
  ASSERT_TRUE(next);
  EXPECT_EQ(next->lowest_pending, RequestId(1));
  EXPECT_EQ(next->hints.skipped, 1u);
}

TEST(ClientUntaken, ACommandThatFailedBeforeItWasSentKeepsItsPlaceInTheOrder) {
  Program w(1);
  const std::vector<std::string> payloads{"sent", "waits", "cancelled", "later", "last"};
  for (uint64_t op = 1; op <= 5; ++op) w.submit(w.s, op, payloads[op - 1]);
  EXPECT_TRUE(w.engine.cancel(w.s, 5, w.now));
  EXPECT_TRUE(w.engine.cancel(w.s, 3, w.now));
  for (const uint64_t id : {1u, 2u, 4u}) {
    const auto request = w.get<wire::Request>(w.link);
    ASSERT_TRUE(request);
    EXPECT_EQ(request->id, RequestId(id));
    w.answer(id);
  }
  EXPECT_EQ(w.named(), (Ids{1, 2, 3, 4, 5}));
  EXPECT_EQ(w.ids_in_successor(payloads), (Ids{1, 2, 3, 4, 5}));
  w.take_all();
  EXPECT_EQ(w.named(), Ids{});
}

TEST(ClientUntaken, AnUnsentCommandWhoseFailureWasTakenUsesNoId) {
  Program w(1);
  for (uint64_t op = 1; op <= 3; ++op) w.submit(w.s, op, "p" + std::to_string(op));
  EXPECT_TRUE(w.engine.cancel(w.s, 2, w.now));
  w.take_all();
  EXPECT_EQ(w.named(), (Ids{1, 2}));
}

// An event of an ended session must not release an id of the next session.
TEST(ClientUntaken, AnEventOfALostSessionDoesNotAffectTheNextSession) {
  Program w;
  w.submit(w.s, 1, "first");
  w.answer(1);
  w.pump();
  const Event late = w.events.back();
  w.give(w.link, wire::SessionClosed{w.ch, wire::CloseReason::expired, {}});
  w.engine.open(w.s, w.now);
  w.ch = w.serve(w.link, 8);
  w.submit(w.s, 2, "second");
  w.answer(1);
  w.engine.taken(late.session, late.life, late.request);
  EXPECT_EQ(w.named(), (Ids{1}));
}

// The servers keep the replies that the newest token lists, while later commands continue.
TEST(ClientUntaken, ServersKeepTheRepliesThatTheNewestTokenLists) {
  Program w(1);
  for (uint64_t op = 1; op <= 3; ++op) w.submit(w.s, op, "p" + std::to_string(op));
  EXPECT_EQ(w.named(), (Ids{1, 2, 3}));
  for (uint64_t id = 1; id <= 3; ++id) w.answer(id);
  w.take_all();
  w.inbox[w.link].clear();
  for (uint64_t i = 0; i < kTokenRepliesMax - 1; ++i) ASSERT_EQ(w.run_one(), 1u) << i;
  EXPECT_GT(w.run_one(), kTokenRepliesMax) << "it is no burden for ever";
  w.named();
  EXPECT_GT(w.run_one(), kTokenRepliesMax) << "the newest token names none";
}

TEST(ClientUntaken, ATokenCanBeUsedAgainAfterItWasUsed) {
  Program w;
  w.submit(w.s, 1, "p1");
  const auto token = w.engine.export_session(w.s);
  World x(2);
  const SessionHandle s = x.engine.add(options_for({kA}));
  ASSERT_TRUE(x.engine.resume(s, *token, x.now).is_ok());
  const wire::Channel ch = x.serve_again(x.last_link(), 1);
  x.submit(s, 1, "p1");
  EXPECT_EQ(x.get<wire::Request>(x.last_link())->id, RequestId(1));
  x.give(x.last_link(), wire::Response{ch, RequestId(1), 0, {}, Index(1)});
  x.submit(s, 2, "new");
  EXPECT_EQ(x.get<wire::Request>(x.last_link())->lowest_pending, RequestId(1));
}

// Replies that are kept only for a later resume must never block the program.
TEST(ClientUntaken, RepliesKeptForATokenAreReleasedWhenTheServerIsFull) {
  Program w;
  w.submit(w.s, 1, "p1");
  w.named();
  w.answer(1);
  w.take_all();
  w.submit(w.s, 2, "p2");
  auto r = w.get<wire::Request>(w.link);
  r = r->id == RequestId(1) ? w.get<wire::Request>(w.link) : r;
  ASSERT_EQ(r->lowest_pending, RequestId(1));
  wire::RequestError full;
  full.channel = w.ch;
  full.id = r->id;
  full.status = RAFTCS_ERR_RESOURCE_LIMIT;
  w.give(w.link, full);
  w.run(100 * kMs);
  r = w.get<wire::Request>(w.link);
  ASSERT_TRUE(r);
  EXPECT_EQ(r->lowest_pending, r->id);
}

// A resuming program already has the replies of most commands that it does not submit again.
TEST(ClientUntaken, AnUncollectedReplyDoesNotBlockNewCommands) {
  Program first;
  first.submit(first.s, 1, "answered after the export");
  const auto token = first.engine.export_session(first.s);
  Program w;
  w.s = w.engine.add(options_for({kA}));
  ASSERT_TRUE(w.engine.resume(w.s, *token, w.now).is_ok());
  w.ch = w.serve_again(w.link, 1);
  for (int i = 0; i < 70'000; ++i) {  // 20,000 each second
    ASSERT_NE(w.run_one(), 0u) << "command " << i << " waits";
    if (i % 20 == 0) w.run(1 * kMs);
    if (i % 1'000 == 0) w.answer_probes(w.link);
  }
  // This may still be the old command, so it does not run again.
  w.submit(w.s, 1, "answered after the export");
  EXPECT_FALSE(w.get<wire::Request>(w.link));
  EXPECT_ENDED(w, 1, RAFTCS_ERR_EVICTED, RAFTCS_OUTCOME_UNKNOWN);
}

// Blocking calls overtake an event that is never taken. The token eventually omits that command;
// otherwise the session could no longer be exported.
TEST(ClientUntaken, AnEventThatIsNeverTakenIsEventuallyDroppedFromTheToken) {
  Program w(1);
  w.submit(w.s, 1, "forgotten");
  w.answer(1);
  w.pump();
  w.events.clear();
  w.inbox[w.link].clear();
  const uint64_t most = 100 + kSpanFactor;
  for (uint64_t i = 0; i + 1 < most; ++i) ASSERT_NE(w.run_one(), 0u);
  EXPECT_EQ(w.named(), (Ids{1}));
  w.run_one();
  w.run_one();
  EXPECT_EQ(w.named(), Ids{});
}

}  // namespace raftcs::client::testing::TEST_FILE
