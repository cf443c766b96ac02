// distance_test.cpp: connecting to servers that are far away, slow or gone.
#include "client/endpoint_race.hpp"
#include "tests/unit/client/fake_server.hpp"

namespace raftcs::client::testing::TEST_FILE {
namespace {

struct Distance : ::testing::Test, World {
  LinkId open() {
    engine.open(s, now);
    return last_link();
  }
  void shake_hands_for(LinkId link, DurationNs time_ns) {
    for (const Mono end = now + time_ns; now < end; run(900 * kMs))
      engine.handshake_progressed(link, now);
  }
  void welcome_as_leader(LinkId link) {
    give(link, welcome_of(link, node_of(endpoint_of[link]).value));
  }
  void describe() {
    Engine::Call call;
    call.session = s;
    call.op_id = 1;
    call.service = "bank";
    call.payload = Bytes::copy("\x91\xa8$methods");
    call.kind = Engine::Call::Kind::query;
    engine.call(std::move(call), now);
  }
  void answer(LinkId link, const wire::Query& asked, raftcs_status_t status) {
    wire::QueryResponse response;
    response.correlation = asked.correlation;
    response.status = status;
    response.result = Bytes::copy("methods");
    give(link, response);
  }

  const SessionHandle s = engine.add(options_for({kA, kB, kC}));
};

TEST_F(Distance, EachSilentEndpointCostsOneShortDelay) {
  open();
  run(2 * kNextEndpointNs);
  ASSERT_EQ(opened.size(), 3U);
  welcome_as_leader(opened[2]);
  EXPECT_TRUE(get<wire::CreateSession>(opened[2]));
}

TEST_F(Distance, AnAdminCallPassesASilentEndpointToo) {
  admin(s, 1, "");
  run(kNextEndpointNs);
  ASSERT_EQ(opened.size(), 2U);
  welcome_as_leader(opened[1]);
  run(0);
  EXPECT_TRUE(get<wire::Admin>(opened[1]));
}

TEST_F(Distance, AHandshakeThatProgressesIsNeitherAbandonedNorMultiplied) {
  const LinkId link = open();
  admin(s, 1, endpoint_of[link]);
  shake_hands_for(link, 30 * kNsPerSecond);
  EXPECT_EQ(opened.size(), 1U);
  welcome_as_leader(link);
  EXPECT_EQ(count<wire::CreateSession>(link), 1U);
  EXPECT_EQ(count<wire::Admin>(link), 1U);
}

TEST_F(Distance, AStalledHandshakeStaysOpenWhileOthersAreTried) {
  const LinkId link = open();
  engine.handshake_progressed(link, Mono());  // it waits in the accept queue
  run(9 * kNsPerSecond);
  EXPECT_GT(opened.size(), 1U);
  EXPECT_EQ(std::ranges::count(closed, link), 0);
  run(kNsPerSecond);
  EXPECT_EQ(std::ranges::count(closed, link), 1);
}

TEST_F(Distance, AKnownLeaderIsNotRaced) {
  const LinkId follower = open();
  give(follower, welcome_of(follower, node_of(endpoint_of[follower]).value % 3 + 1));
  run(4 * kNextEndpointNs);
  EXPECT_EQ(opened.size(), 2U);
}

TEST_F(Distance, AnAdminCallReportsThatItWasStillConnecting) {
  admin(s, 1, kA, now + 2 * kNsPerSecond);
  admin(s, 2, kB, now + 3 * kNsPerSecond);
  shake_hands_for(link_to(kA), 3 * kNsPerSecond);
  EXPECT_EQ(event(EventKind::admin_reply).value().data.view(), R"({"connecting":true})");
  EXPECT_EQ(event(EventKind::admin_reply).value().data.view(),
            R"({"cause":"no_answer","reason":")" + kB + R"( does not answer"})");
}

TEST_F(Distance, TheMethodsAreFetchedWhileTheSessionOpens) {
  const LinkId link = open();
  describe();
  query(s, 2);
  welcome_as_leader(link);
  const auto create = get<wire::CreateSession>(link).value();
  ASSERT_EQ(count<wire::Query>(link), 1U);
  answer(link, get<wire::Query>(link).value(), RAFTCS_OK);
  EXPECT_EQ(count_events(EventKind::query_reply), 0U);
  give(link, wire::SessionCreated{create.channel, create.nonce, uuid_of(7), 9'000});
  EXPECT_EQ(event(EventKind::query_reply).value().data.view(), "methods");
  EXPECT_EQ(get<wire::Query>(link).value().payload.view(), "q");
  EXPECT_EQ(count<wire::Query>(link), 0U);
}

TEST_F(Distance, AnEarlyQueryThatFailsIsRepeatedInTheSession) {
  const LinkId link = open();
  describe();
  welcome_as_leader(link);
  const auto create = get<wire::CreateSession>(link).value();
  answer(link, get<wire::Query>(link).value(), RAFTCS_ERR_NOT_FOUND);
  EXPECT_EQ(count<wire::Query>(link), 0U);
  give(link, wire::SessionCreated{create.channel, create.nonce, uuid_of(7), 9'000});
  EXPECT_EQ(get<wire::Query>(link).value().channel, create.channel);
  EXPECT_EQ(count_events(EventKind::query_reply), 0U);
}

}  // namespace
}  // namespace raftcs::client::testing::TEST_FILE
