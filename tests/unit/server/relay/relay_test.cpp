// relay_test.cpp: clients that relay all their traffic through a follower.
#include <gtest/gtest.h>

#include "server/relay/relay_link.hpp"
#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

wire::Hello for_leader() {
  wire::Hello hello;
  hello.for_leader = true;
  return hello;
}

CurveKey key_of(char c) {
  CurveKey key;
  EXPECT_TRUE(CurveKey::parse(std::string(40, c), &key));
  return key;
}

struct Scene {
  explicit Scene(uint64_t nodes = 3) : cluster(nodes), leader(cluster.wait_for_leader()) {
    EXPECT_NE(leader, 0u);
  }
  uint64_t connections_of(uint64_t id) { return cluster.node(id).facts(cluster.now()).connections; }
  template <class M>
  std::optional<M> wait(TestClient& client) {
    cluster.run_until([&] { return client.last<M>().has_value(); }, 2 * kNsPerSecond);
    return client.last<M>();
  }
  NodeHarness cluster;
  const uint64_t leader;
  const uint64_t member = leader % cluster.size() + 1;
};

}  // namespace

TEST(Relay, AMemberPassesEverythingOnToTheLeader) {
  Scene w;
  TestClient client(w.cluster, w.member);
  client.send(for_leader());
  const auto welcome = w.wait<wire::Welcome>(client);
  ASSERT_TRUE(welcome);
  EXPECT_EQ(welcome->node, NodeId(w.leader));
  EXPECT_EQ(welcome->relayed_by, NodeId(w.member));
  ASSERT_TRUE(client.create(1, 7));
  client.command(1, 1);
  client.command(1, 2, 900'000);  // longer than a part
  w.cluster.run(50 * kMs);
  EXPECT_EQ(client.all<wire::Response>().size(), 2u);
  const uint64_t size = 5'000'000;
  client.send(wire::Query{1, 5, "ledger", Bytes::copy(&size, sizeof size)});
  const auto result = w.wait<wire::QueryResponse>(client);
  ASSERT_TRUE(result);
  EXPECT_EQ(result->result.size(), size);
  client.send(wire::Admin{6, "status", ""});
  const auto status = w.wait<wire::AdminReply>(client);
  ASSERT_TRUE(status);
  EXPECT_NE(status->json.find("\"id\":" + std::to_string(w.leader)), std::string::npos);
  client.send(wire::KeepAlive{1, 77});
  EXPECT_TRUE(w.wait<wire::KeepAliveReply>(client));
  const server::Facts facts = w.cluster.node(w.member).facts(w.cluster.now());
  EXPECT_EQ(facts.relayed_connections, 1u);
  EXPECT_GT(facts.counters.relayed_bytes, size);
}

TEST(Relay, TheLeaderAnswersARelayHelloItself) {
  Scene w;
  TestClient client(w.cluster, w.leader);
  client.send(for_leader());
  const auto welcome = w.wait<wire::Welcome>(client);
  ASSERT_TRUE(welcome);
  EXPECT_EQ(welcome->node, NodeId(w.leader));
  EXPECT_EQ(welcome->relayed_by, NodeId());
}

TEST(Relay, ALeaderChangeNotifiesTheClientAndTheSessionContinues) {
  Scene w;
  TestClient client(w.cluster, w.member);
  client.send(for_leader());
  ASSERT_TRUE(client.create(1, 7));
  client.command(1, 1);
  w.cluster.run(50 * kMs);
  client.clear();
  w.cluster.kill(w.leader);
  const auto welcome = w.wait<wire::Welcome>(client);
  ASSERT_TRUE(welcome);
  EXPECT_EQ(welcome->node, NodeId(w.member));
  EXPECT_EQ(welcome->relayed_by, NodeId());
  const uint64_t next = w.cluster.wait_for_leader();
  ASSERT_NE(next, 0u);
  TestClient again(w.cluster, next == w.member ? 6 - w.leader - w.member : w.member);
  again.send(for_leader());
  ASSERT_TRUE(w.wait<wire::Welcome>(again));
  again.send(wire::ContinueSession{1, w.cluster.next_nonce(), client.session(1),
                                   TestClient::proof_of(7), PushId(), HolderId()});
  const auto continued = w.wait<wire::SessionContinued>(again);
  ASSERT_TRUE(continued);
  EXPECT_EQ(continued->highest_request, RequestId(1));
}

// A leader of an older release behaves this way, because it drops relay frames.
TEST(Relay, TheMemberSendsItsOwnWelcomeIfTheLeaderIsSilent) {
  Scene w;
  w.cluster.isolate(w.leader);
  TestClient client(w.cluster, w.member);
  client.send(for_leader());
  w.cluster.run(600 * kMs);
  const auto welcome = client.last<wire::Welcome>();
  ASSERT_TRUE(welcome);
  EXPECT_EQ(welcome->node, NodeId(w.member));
}

TEST(Relay, AClientThatHasGoneIsForgottenAtTheLeader) {
  Scene w;
  TestClient client(w.cluster, w.member);
  client.send(for_leader());
  ASSERT_TRUE(client.create(1, 7));
  EXPECT_EQ(w.connections_of(w.leader), 1u);
  w.cluster.node(w.member).client_gone(client.conn());
  w.cluster.run(50 * kMs);
  EXPECT_EQ(w.connections_of(w.leader), 0u);
  EXPECT_EQ(w.connections_of(w.member), 0u);
}

TEST(Relay, AnIdleConnectionWithoutASessionExpiresOnBothMembers) {
  Scene w;
  TestClient client(w.cluster, w.member);
  client.send(for_leader());
  ASSERT_TRUE(w.wait<wire::Welcome>(client));
  w.cluster.run(60 * kNsPerSecond);
  EXPECT_EQ(w.cluster.node(w.member).facts(w.cluster.now()).relayed_connections, 0u);
  EXPECT_EQ(w.connections_of(w.leader), 0u);
}

// All frames share one buffer, so the test needs little memory.
TEST(Relay, RelayingStopsWhenTheQueueToTheLeaderOverflows) {
  Scene w;
  TestClient client(w.cluster, w.member);
  client.send(for_leader());
  ASSERT_TRUE(w.wait<wire::Welcome>(client));
  client.clear();
  const Bytes frame = Bytes::copy(std::string(60 << 20, 'x'));
  for (uint64_t sent = 0; sent <= server::kRelayWaitingBytesMax; sent += frame.size()) {
    EXPECT_FALSE(client.last<wire::Welcome>());
    w.cluster.send(w.member, client.conn(), frame);
  }
  w.cluster.settle();
  const auto welcome = client.last<wire::Welcome>();
  ASSERT_TRUE(welcome);
  EXPECT_EQ(welcome->node, NodeId(w.member));
}

TEST(Relay, PermissionsAreCheckedAtTheLeader) {
  Scene w;
  const std::string a(40, 'a'), b(40, 'b');
  auto rights = config::parse_allow_list(a + " alice read,write\n" + b + " bob read\n");
  ASSERT_TRUE(rights);
  const auto list = std::make_shared<const config::AllowList>(std::move(*rights));
  for (uint64_t id = 1; id <= 3; ++id) w.cluster.node(id).set_access(list);
  TestClient alice(w.cluster, w.member), bob(w.cluster, w.member), nobody(w.cluster, w.member);
  w.cluster.keys[alice.conn()] = key_of('a');
  w.cluster.keys[bob.conn()] = key_of('b');
  for (TestClient* client : {&alice, &bob, &nobody}) client->send(for_leader());
  ASSERT_TRUE(alice.create(1, 7));
  alice.command(1, 1);
  EXPECT_TRUE(w.wait<wire::Response>(alice));
  ASSERT_TRUE(bob.create(1, 8));
  bob.command(1, 1);
  const auto refused = w.wait<wire::RequestError>(bob);
  ASSERT_TRUE(refused);
  EXPECT_EQ(refused->status, RAFTCS_ERR_PERMISSION_DENIED);
  bob.send(wire::ContinueSession{2, w.cluster.next_nonce(), alice.session(1),
                                 TestClient::proof_of(7), PushId(), HolderId()});
  const auto rejected = w.wait<wire::SessionRejected>(bob);
  ASSERT_TRUE(rejected);
  EXPECT_EQ(rejected->reason, wire::RejectReason::wrong_proof);
  EXPECT_FALSE(nobody.last<wire::Welcome>());
  // Revoking a key at the leader ends its relayed connections.
  auto fewer = config::parse_allow_list(a + " alice read,write\n");
  w.cluster.node(w.leader).set_access(std::make_shared<const config::AllowList>(std::move(*fewer)));
  bob.clear();
  w.cluster.run(50 * kMs);
  const auto welcome = bob.last<wire::Welcome>();
  ASSERT_TRUE(welcome);
  EXPECT_EQ(welcome->node, NodeId(w.member));
}

}  // namespace raftcs::test::TEST_FILE
