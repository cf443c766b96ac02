// own_writes_test.cpp: what the engine asks of servers for the consistency RAFTCS_OWN_WRITES.
#include "client/own_writes.hpp"

#include <format>

#include "tests/unit/client/fake_server.hpp"

namespace raftcs::client::testing::TEST_FILE {

struct Reader : Bound {
  using Bound::Bound;

  wire::Query ask(const std::string& service = "kv", Index min_index = {}, uint64_t age_ms = 0) {
    engine.call({s, ++op, 0, service, Bytes::copy("q"), Mono::never(),
                 wire::Consistency::own_writes, age_ms, min_index, Engine::Call::Kind::query},
                now);
    return get<wire::Query>(link).value();
  }
  void answer(const wire::Query& query, uint64_t index, raftcs_status_t status = RAFTCS_OK) {
    wire::QueryResponse response;
    response.channel = query.channel;
    response.correlation = query.correlation;
    response.status = status;
    response.index = Index(index);
    give(link, response);
  }
  RequestId command(Mono deadline = Mono::never()) {
    submit(s, ++op, "x", deadline);
    return get<wire::Request>(link).value().id;
  }
  void write(uint64_t index) { give(link, wire::Response{ch, command(), 0, {}, Index(index)}); }
  void push(uint64_t index) { give(link, wire::Push{ch, PushId(++pushes), {}, 0, Index(index)}); }
  // What the next query requires. It gets a reply that raises nothing.
  std::string next(const std::string& service = "kv") {
    const wire::Query query = ask(service);
    answer(query, 0);
    if (query.has_bounds()) return std::format("index {}", query.min_index.value);
    return query.consistency == wire::Consistency::stale ? "stale" : "linearizable";
  }

  uint64_t op = 0, pushes = 0;
};

TEST(ClientOwnWrites, RepliesAndPushesRaiseTheIndex) {
  Reader w;
  EXPECT_EQ(w.next(), "stale");
  w.write(10);
  EXPECT_EQ(w.next(), "index 10");
  w.push(12);
  EXPECT_EQ(w.event(EventKind::push).value().index, 12U);
  EXPECT_EQ(w.next("other"), "index 12");
  w.write(3);  // the first reply to an idempotency key
  EXPECT_EQ(w.next(), "index 12");
  w.answer(w.ask(), 15);
  EXPECT_EQ(w.next(), "index 15");
  EXPECT_EQ(w.ask().cluster, kCluster);
}

TEST(ClientOwnWrites, BoundsApplyInAdditionAndAreNotRemembered) {
  Reader w;
  w.write(10);
  const wire::Query aged = w.ask("kv", Index(4), 500);
  EXPECT_EQ(aged.min_index, Index(10));
  EXPECT_EQ(aged.max_age_ms, 500U);
  const wire::Query versioned = w.ask("kv", Index(4'000'000));
  EXPECT_EQ(versioned.min_index, Index(4'000'000));
  w.answer(versioned, 11);
  EXPECT_EQ(w.next(), "index 11");
  w.push(0);
  const wire::Query strict = w.ask("kv", Index(4), 500);
  EXPECT_FALSE(strict.has_bounds());
  EXPECT_EQ(strict.consistency, wire::Consistency::linearizable);
}

TEST(ClientOwnWrites, APushWithoutAnIndexNeedsOneLinearizableReplyOfEachService) {
  Reader w;
  w.write(10);
  w.push(0);
  w.answer(w.ask(), 0, RAFTCS_ERR_PLUGIN_FAILED);
  const wire::Query retry = w.ask();
  EXPECT_FALSE(retry.has_bounds());
  w.answer(retry, 20);
  EXPECT_EQ(w.next(), "index 20");
  EXPECT_EQ(w.next("other"), "linearizable") << "20 may be the last entry of kv only";
  EXPECT_EQ(w.next("other"), "index 20");
}

TEST(ClientOwnWrites, AQueryThatBeganBeforeSuchAPushDoesNotCount) {
  Reader w;
  w.push(0);
  const wire::Query early = w.ask();
  w.push(0);
  w.answer(early, 20);
  EXPECT_EQ(w.next(), "linearizable");
  EXPECT_EQ(w.next(), "index 20");
}

TEST(ClientOwnWrites, AQueryOnTheCallersThreadSharesWhatTheEngineKnows) {
  SessionOptions options = options_for({kA});
  const auto own = options.own_writes = std::make_shared<OwnWrites>();
  Reader w(options);
  Engine::Call query;
  query.consistency = wire::Consistency::own_writes;
  w.push(7);
  EXPECT_EQ(own->plan_here(query).min_index, Index(7));
  w.push(0);
  const OwnWrites::Read early = own->plan_here(query);
  w.push(0);
  own->answered_here(Index(8), early.closes);
  const OwnWrites::Read strict = own->plan_here(query);
  EXPECT_EQ(strict.consistency, wire::Consistency::linearizable);
  EXPECT_FALSE(strict.min_index);
  own->answered_here(Index(9), strict.closes);
  EXPECT_EQ(own->plan_here(query).min_index, Index(9));
  EXPECT_EQ(w.next("other"), "index 9");
}

TEST(ClientOwnWrites, ChangesThatAreReportedWithoutAnIndexCountToo) {
  Reader w;
  w.write(10);
  for (const raftcs_status_t status : {RAFTCS_ERR_EVICTED, RAFTCS_ERR_ALREADY_EXISTS}) {
    w.give(w.link, wire::RequestError{w.ch, w.command(), status, 0, {}});
    EXPECT_EQ(w.next(), "linearizable");
    EXPECT_EQ(w.next(), "index 10");
  }
  w.give(w.link, wire::RequestError{w.ch, w.command(), RAFTCS_ERR_TOO_LARGE, 0, {}});
  EXPECT_EQ(w.next(), "index 10");
  w.give(w.link, wire::PushReset{w.ch, PushId(1), PushId(3)});
  EXPECT_EQ(w.next(), "linearizable");
}

// Otherwise one command at the loss of the quorum would stop all reads.
TEST(ClientOwnWrites, ACommandWithAnUnknownOutcomeCountsOnlyOnceItsReplyComes) {
  Reader w;
  w.write(10);
  const RequestId id = w.command(w.now + 100 * kMs);
  w.events.clear();
  w.run(200 * kMs);
  EXPECT_EQ(w.event(EventKind::reply).value().outcome, RAFTCS_OUTCOME_UNKNOWN);
  EXPECT_EQ(w.next(), "index 10");
  w.give(w.link, wire::Response{w.ch, id, 0, {}, Index(11)});
  EXPECT_EQ(w.next(), "index 11");
}

TEST(ClientOwnWrites, TheFirstQueryAfterAResumeIsLinearizable) {
  Reader w;
  const Result<Bytes> token = w.engine.export_session(w.s);
  ASSERT_TRUE(token.is_ok());
  w.s = w.engine.add(options_for({kA}));
  ASSERT_TRUE(w.engine.resume(w.s, *token, w.now).is_ok());
  w.ch = w.serve_again(w.link);
  const wire::Query first = w.ask();
  EXPECT_FALSE(first.has_bounds());
  EXPECT_EQ(first.consistency, wire::Consistency::linearizable);
  w.answer(first, 30);
  EXPECT_EQ(w.next(), "index 30");
}

TEST(ClientOwnWrites, TheIndexOutlivesTheSessionButNotTheCluster) {
  SessionOptions options = options_for({kA});
  options.renew_on_expiry = options.renew_on_new_cluster = true;
  Reader w(options);
  w.write(10);
  w.give(w.link, wire::SessionClosed{w.ch, wire::CloseReason::expired, {}});
  w.run(500 * kMs);
  w.ch = w.serve(w.link, 8);
  EXPECT_EQ(w.next(), "index 10");

  w.push(0);
  w.engine.link_down(w.link, w.now);
  std::optional<wire::CreateSession> create;
  for (int i = 0; i < 1'000 && !create; ++i) {
    w.run(100 * kMs);
    w.link = w.last_link();
    wire::Welcome restored = w.welcome_of(w.link);
    restored.cluster = uuid_of(0xC2);
    if (w.get_hello(w.link)) w.give(w.link, restored);
    create = w.get<wire::CreateSession>(w.link);
  }
  const wire::CreateSession asked = create.value();
  w.give(w.link, wire::SessionCreated{asked.channel, asked.nonce, uuid_of(9), 9'000});
  EXPECT_EQ(w.next(), "stale");
}

TEST(ClientOwnWrites, AClientThatHasSeenNothingReadsWithoutALeader) {
  World w;
  const SessionHandle s = w.engine.add(options_for({kA}));
  w.engine.open(s, w.now);
  const LinkId link = w.last_link();
  w.give(link, w.welcome_of(link));
  w.query(s, 1, Mono::never(), wire::Consistency::own_writes);
  const wire::Query query = w.get<wire::Query>(link).value();
  EXPECT_EQ(query.channel, 0U);
  EXPECT_EQ(query.consistency, wire::Consistency::stale);
  EXPECT_FALSE(query.has_bounds());
}

}  // namespace raftcs::client::testing::TEST_FILE
