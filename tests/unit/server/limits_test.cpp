// limits_test.cpp: a node's limits on counts, sizes and times, tested at their real values.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "membership_fixture.hpp"
#include "raft/membership.hpp"
#include "wire/codec.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

uint64_t last_index(NodeHarness& cluster, uint64_t id) {
  return json::parse(cluster.admin(id, "status").json)["last_index"].get<uint64_t>();
}

// Sends `count` calls in separate event-loop iterations. Returns how many are rejected as BUSY.
uint64_t busy_of(NodeHarness& cluster, uint64_t id, const char* verb, const json& args,
                 uint64_t count) {
  TestClient client(cluster, id);
  for (uint64_t i = 1; i <= count; ++i) {
    client.send(wire::Admin{i, verb, args.dump()});
    cluster.settle();
  }
  uint64_t busy = 0;
  for (const auto& reply : client.all<wire::AdminReply>()) busy += reply.status == RAFTCS_ERR_BUSY;
  return busy;
}

// kListsWaitingMax, kPluginListsMax, kSnapshotsWaitingMax, kServicesWaitingMax
TEST(Limits, CallsWaitingForTheApplyThreadAreLimited) {
  for (const char* verb : {"sessions", "services", "plugins", "snapshot", "service_create"}) {
    NodeHarness cluster;
    ASSERT_EQ(cluster.wait_for_leader(), 1u);
    TestClient client(cluster, 1);
    ASSERT_TRUE(client.create(1, 1));
    cluster.hold_apply(1);
    const json args = std::string_view(verb) == "service_create"
                          ? json{{"name", "more"}, {"type", "test.more"}}
                          : json::object();
    EXPECT_EQ(busy_of(cluster, 1, verb, args, 300), 300u - 256u) << verb;
  }
}

// kDrainsMax, kTransfersWaitingMax
TEST(Limits, CallsWaitingForALeadershipTransferAreLimited) {
  for (const bool drain : {true, false}) {
    NodeHarness cluster(3);
    const uint64_t lead = cluster.wait_for_leader();
    ASSERT_NE(lead, 0u);
    const json args = drain ? json::object() : json{{"to", lead % 3 + 1}};
    EXPECT_EQ(busy_of(cluster, lead, drain ? "drain" : "transfer", args, 300),
              300u - (drain ? 256u : 64u));
  }
}

TEST(Limits, CallsWaitingForTheSnapshotThreadAreLimited) {  // kReseedsWaitingMax
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  std::vector<wire::ClientMessage> one_turn;
  for (uint64_t i = 1; i <= 20; ++i)
    one_turn.push_back(wire::Admin{i, "reseed", R"({"id":1,"off":true})"});
  client.send(one_turn);
  cluster.settle();
  uint64_t done = 0;
  for (const auto& reply : client.all<wire::AdminReply>()) done += reply.status == RAFTCS_OK;
  EXPECT_EQ(done, 16u);
}

TEST(Limits, AMembershipChangeHasAtMost256Steps) {  // kChangesMax
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  json changes = json::array();
  for (uint64_t i = 0; i < 256; ++i) changes.push_back(one("promote", 500 + i));
  const auto ask = [&] {
    return cluster.admin(1, "member_change", json{{"changes", changes}, {"dry_run", true}}.dump());
  };
  EXPECT_EQ(ask().status.code(), RAFTCS_ERR_NOT_MEMBER);
  changes.push_back(one("promote", 999));
  EXPECT_EQ(ask().status.code(), RAFTCS_ERR_INVALID_ARGUMENT);
}

// kChangeTimeoutMsMax, kTransferTimeoutMsMax: a deadline that overflows would expire at once.
TEST_F(MembershipTest, TheLargestTimeoutDoesNotOverflow) {
  found(3);
  const uint64_t lead = leader();
  const uint64_t other = follower();
  const json args{{"to", other}, {"timeout_ms", UINT64_MAX}};
  EXPECT_TRUE(c().admin(lead, "transfer", args.dump()).status.is_ok());
  ASSERT_EQ(leader(), other);
  const json change = addresses(one("add", 9), 9), promote = one("promote", 9);
  must({change});  // node 9 does not run, so it never catches up
  c().node(other).admin(
      1'000'000, "member_change",
      json{{"changes", {promote}}, {"wait", true}, {"timeout_ms", UINT64_MAX}}.dump(), c().now());
  c().run(120 * kNsPerSecond);
  EXPECT_EQ(json::parse(c().admin(other, "member_status").json)["state"], "catching_up");
}

TEST(Limits, ConnectionsAreLimitedAndIdleOnesExpire) {
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  const uint64_t most = server::Bounds().connections_max;
  wire::FrameBuilder builder;
  builder.add(wire::ClientMessage(wire::Hello{}));
  const Bytes hello = builder.take().front();
  const auto greets = [&] {
    const net::ConnId conn = cluster.connect(1);
    cluster.send(1, conn, hello);
    cluster.settle();
    return cluster.take(conn).size() == 1;
  };
  for (uint64_t i = 0; i < most; ++i) cluster.send(1, cluster.connect(1), hello);
  EXPECT_FALSE(greets());
  const json counters = json::parse(cluster.admin(1, "status").json)["counters"];
  EXPECT_EQ(counters["refused"]["connections"], 1u);
  cluster.run(41 * kNsPerSecond);  // idle connections are forgotten
  EXPECT_TRUE(greets());
}

TEST(Limits, AFullBatchStartsANewEntry) {
  NodeHarness cluster(1, [](server::Options& o) { o.requests_per_session_max = 10'000; });
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  ASSERT_TRUE(client.create(1, 1));
  const uint64_t before = last_index(cluster, 1), most = server::Options().batch_commands_max;
  for (uint64_t id = 1; id <= most + 1; ++id) client.command(1, id);
  cluster.settle();
  EXPECT_EQ(client.all<wire::Response>().size(), most + 1);
  EXPECT_EQ(last_index(cluster, 1), before + 2);
}

// kDefaultSessionTimeoutMs
TEST(Limits, SessionTimeoutsAreClamped) {
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  const server::Options usual;
  const std::pair<uint64_t, uint64_t> asked_and_given[] = {
      {0, 10'000},
      {1, usual.session_timeout_ms_min},
      {usual.session_timeout_ms_max, usual.session_timeout_ms_max},
      {UINT64_MAX, usual.session_timeout_ms_max}};
  wire::Channel channel = 0;
  for (const auto& [asked, given] : asked_and_given) {
    ++channel;
    ASSERT_TRUE(client.create(channel, channel, asked));
    EXPECT_EQ(client.last<wire::SessionCreated>()->timeout_ms, given);
  }
}

// A page of the list of sessions ends early where the rows are large.
TEST(Limits, APageOfTheSessionListIsLimitedInBytes) {  // kPageBytesMax
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  wire::CreateSession create;
  for (int i = 0; i < 64; ++i)
    create.capabilities.emplace_back(std::to_string(100 + i), std::string(255, 'v'));
  for (uint64_t i = 1; i <= 100; ++i) {
    create.channel = static_cast<wire::Channel>(i);
    create.nonce = i;
    create.proof = TestClient::proof_of(i);
    client.send(create);
  }
  cluster.settle();
  uint64_t after = 0, pages = 0;
  for (; after < 100; ++pages) {
    const json args{{"after", after}, {"limit", 1000}};
    const json rows = json::parse(cluster.admin(1, "sessions", args.dump()).json);
    ASSERT_FALSE(rows.empty());
    ASSERT_EQ(rows.front()["number"], after + 1);
    after = rows.back()["number"];
  }
  EXPECT_EQ(pages, 2u);
}

// Node 1, a cluster of one, receives frames from unknown nodes.
class Strangers : public testing::Test {
 protected:
  Strangers() {
    EXPECT_EQ(c_.wait_for_leader(), 1u);
    EXPECT_TRUE(Uuid::parse(status()["cluster"].get<std::string>(), &cluster_));
  }
  json status() { return json::parse(c_.admin(1, "status").json); }
  void contact(uint64_t from, const Uuid& cluster, wire::ContactReason reason) {
    const std::string address = "tcp://10.0.9." + std::to_string(from % 250 + 1) + ":7101";
    c_.node(1).peer_frame(
        wire::encode_peer_contact({cluster, NodeId(from), NodeId(1), TestClient::proof_of(from)},
                                  {address, reason, Index(), ""}),
        c_.now());
  }

  NodeHarness c_;
  Uuid cluster_;
};

// Frames of a node that is not a guest are dropped and counted as foreign.
TEST_F(Strangers, AtMost64AreAdmittedAsGuests) {  // kGuestsMax
  for (uint64_t from = 100; from < 200; ++from) contact(from, cluster_, wire::ContactReason::hello);
  const uint64_t before = status()["counters"]["foreign_peer_frames"];
  for (uint64_t from = 100; from < 200; ++from)
    c_.node(1).peer_frame(wire::encode_peer_frame(
                              {cluster_, NodeId(from), NodeId(1), TestClient::proof_of(from)}, {}),
                          c_.now());
  EXPECT_EQ(status()["counters"]["foreign_peer_frames"], before + 100 - 64);
  c_.run(21 * kNsPerSecond);  // kGuestElectionTimeouts: silent guests expire
  contact(200, cluster_, wire::ContactReason::hello);
  c_.node(1).peer_frame(
      wire::encode_peer_frame({cluster_, NodeId(200), NodeId(1), TestClient::proof_of(200)}, {}),
      c_.now());
  EXPECT_EQ(status()["counters"]["foreign_peer_frames"], before + 100 - 64);
}

// Each notification needs a separate connection.
TEST_F(Strangers,
       AtMostEightOfAnotherClusterAreNotified) {  // kRefusalsMax, kRefusalKeptNs, kStrangersMax
  const auto named = [&] {
    const std::string text = c_.admin(1, "status").json;
    size_t count = 0;
    for (size_t at = 0; (at = text.find(" is in cluster ", at)) != std::string::npos; ++at) ++count;
    return count;
  };
  const auto told = [&](uint64_t first) {
    const uint64_t before = c_.peer_frames(1);
    for (uint64_t from = first; from < first + 20; ++from)
      contact(from, TestClient::proof_of(77), wire::ContactReason::hello);
    c_.settle();
    return c_.peer_frames(1) - before;
  };
  EXPECT_EQ(told(100), 8u);
  EXPECT_EQ(told(200), 0u);
  EXPECT_EQ(named(), 2 * 8u);  // in health, and with its kind
  c_.run(41 * kNsPerSecond);
  EXPECT_EQ(named(), 0u);
  EXPECT_EQ(told(300), 8u);
}

// Leadership is offered with a growing backoff, up to five minutes, to a member that keeps
// returning it.
TEST_F(MembershipTest, APreferredMemberThatKeepsDrainingCausesFewElections) {
  found(3);
  const uint64_t better = follower();
  json change = one("priority", better);
  change["priority"] = 150;
  must({change});
  const Mono end = c().now() + 1'800 * kNsPerSecond;
  int led = 0;
  while (c().run_until([&] { return c().node(better).serving(); }, end - c().now())) {
    ++led;
    ASSERT_TRUE(c().admin(better, "drain").status.is_ok());
    ASSERT_TRUE(c().admin(better, "drain", R"({"on":false})").status.is_ok());
  }
  EXPECT_GE(led, 6);
  EXPECT_LE(led, 6 + 1'800 / 300);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
