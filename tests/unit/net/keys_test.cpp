// keys_test.cpp: which keys a server admits, and the errors that rejected clients get.
#include <gtest/gtest.h>

#include <functional>

#include "net/client_links.hpp"
#include "net/context.hpp"
#include "net/endpoint.hpp"
#include "net/poller.hpp"
#include "net/server_sockets.hpp"
#include "sys/clock.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

constexpr DurationNs kPatienceNs = 10 * kNsPerSecond;

KeyPair pair() {
  auto made = make_key_pair();
  EXPECT_TRUE(made);
  return *made;
}

struct KeysTest : testing::Test {
  void listen(bool with_keys) {
    ServerSockets::Options options;
    options.client_listen = options.peer_listen = "tcp://127.0.0.1:0";
    if (with_keys) options.keys = ServerKeys{server, {client.public_key}, {member.public_key}};
    auto bound = ServerSockets::bind(options);
    ASSERT_TRUE(bound) << bound.status().text();
    sockets = std::move(*bound);
  }
  CredentialsPtr with(const KeyPair& own, std::vector<CurveKey> servers,
                      bool allows_keyless = false) {
    return std::make_shared<const Credentials>(
        Credentials{own, std::move(servers), allows_keyless});
  }
  // Polls both sides until `is_so` holds. It may have side effects, so it is not called after that.
  bool wait(const std::function<bool()>& is_so) {
    const Mono until = sys::mono_now() + kPatienceNs;
    while (!is_so()) {
      if (sys::mono_now() >= until) return false;
      std::vector<ServerInput> inputs;
      sockets->poll(sys::mono_now() + kNsPerMs, &inputs);
      std::move(inputs.begin(), inputs.end(), std::back_inserter(received));
      links->collect(&told);
    }
    return true;
  }
  // Sends a frame on a new link, and returns the server's input. Returns null if the link went
  // down; `trouble` then has the reason.
  const ServerInput* say(const CredentialsPtr& credentials, const std::string& host = {}) {
    received.clear();
    told.clear();
    trouble.clear();
    const HostPort at = split_endpoint(sockets->client_address());
    const std::string endpoint = endpoint_of(host.empty() ? at.host : host, at.port);
    EXPECT_TRUE(links->open(++last_link, endpoint, credentials));
    links->send(last_link, Bytes::copy("hello"));
    const auto is_down = [&] {
      for (const LinkInput& each : told) {
        if (!each.trouble.empty()) {
          trouble = each.trouble;
          cause = each.cause;
        }
        if (each.down && each.link == last_link) return true;
      }
      return false;
    };
    EXPECT_TRUE(wait([&] { return !received.empty() || is_down(); }));
    links->close(last_link);
    return received.empty() ? nullptr : &received.front();
  }

  const KeyPair server = pair(), client = pair(), member = pair(), stranger = pair();
  std::unique_ptr<ServerSockets> sockets;
  std::unique_ptr<ClientLinks> links = ClientLinks::create(1 << 20).value();
  std::vector<ServerInput> received;
  std::vector<LinkInput> told;
  std::string trouble;
  ConnectCause cause = ConnectCause::no_answer;
  uint32_t last_link = 0;
};

TEST_F(KeysTest, AFrameCarriesTheKeyOfItsSender) {
  listen(true);
  const ServerInput* input = say(with(client, {server.public_key}));
  ASSERT_NE(input, nullptr) << trouble;
  EXPECT_EQ(input->key, client.public_key);
  EXPECT_EQ(input->frame.view(), "hello");
}

TEST_F(KeysTest, TheKeyOfAServerIsFoundAmongSeveral) {
  listen(true);
  const auto several = with(client, {stranger.public_key, member.public_key, server.public_key});
  EXPECT_NE(say(several), nullptr) << trouble;
  EXPECT_NE(say(several), nullptr) << trouble;  // the server's key is known now
  EXPECT_EQ(say(with(client, {stranger.public_key})), nullptr);
  EXPECT_NE(trouble.find("none of the keys"), std::string::npos) << trouble;
  EXPECT_EQ(cause, ConnectCause::key_mismatch);
}

TEST_F(KeysTest, RejectedClientsLearnTheReason) {
  listen(true);
  EXPECT_EQ(say(with(stranger, {server.public_key})), nullptr);
  EXPECT_NE(trouble.find("does not allow the key " + stranger.public_key.text()), std::string::npos)
      << trouble;
  EXPECT_EQ(cause, ConnectCause::key_not_allowed);
  EXPECT_EQ(say(nullptr), nullptr);
  EXPECT_NE(trouble.find("asks for a key"), std::string::npos) << trouble;
}

// libzmq may report a disconnect before it has read the reason.
TEST_F(KeysTest, AClientWithoutAKeyLearnsWhyWithAHostNameOrAnAddress) {
  listen(true);
  for (int i = 0; i < 30; ++i) {
    EXPECT_EQ(say(nullptr, i % 2 == 0 ? "localhost" : ""), nullptr);
    EXPECT_NE(trouble.find("asks for a key"), std::string::npos) << i << ": " << trouble;
  }
}

TEST(AllowedKeys, RefusedKeysAreCountedAndSixteenAreListed) {  // kRefusedKeysMax
  const auto key = [](int i) {
    CurveKey made;
    EXPECT_TRUE(CurveKey::parse(std::string(38, '0') + std::to_string(10 + i), &made));
    return made;
  };
  AllowedKeys keys;
  keys.set({key(0)});
  EXPECT_TRUE(keys.admits(key(0)));
  EXPECT_TRUE(keys.take_refused().empty());
  for (int i = 1; i <= 20; ++i) EXPECT_FALSE(keys.admits(key(i)));
  EXPECT_FALSE(keys.admits(key(1)));
  const std::vector<RefusedKey> refused = keys.take_refused();
  ASSERT_EQ(refused.size(), 16u);
  EXPECT_EQ(refused[0].key, key(1));
  EXPECT_EQ(refused[0].times, 2u);
  EXPECT_EQ(refused[15].times, 5u);  // includes the keys that are not listed
  EXPECT_TRUE(keys.take_refused().empty());
}

TEST_F(KeysTest, AServerWithoutAKeyIsAcceptedOnlyIfConfigured) {
  listen(false);
  EXPECT_EQ(say(with(client, {server.public_key})), nullptr);
  EXPECT_NE(trouble.find("has no key"), std::string::npos) << trouble;
  const ServerInput* input = say(with(client, {server.public_key}, true));
  ASSERT_NE(input, nullptr) << trouble;
  EXPECT_TRUE(input->key.is_none());
  sockets->close();
  listen(true);
  EXPECT_NE(say(with(client, {server.public_key}, true)), nullptr) << trouble;
}

TEST_F(KeysTest, KeysChangeWhileOthersStayConnected) {  // kRebindRetryNs
  listen(true);
  ASSERT_TRUE(links->open(1, sockets->client_address(), with(client, {server.public_key})));
  last_link = 1;
  links->send(1, Bytes::copy("before"));
  ASSERT_TRUE(wait([&] { return received.size() == 1; }));
  // The connection stays open. Its frames carry the key, so the node can authorize them.
  sockets->set_keys(ServerKeys{server, {stranger.public_key}, {}}, nullptr);
  links->send(1, Bytes::copy("after"));
  ASSERT_TRUE(wait([&] { return received.size() == 2; }));
  EXPECT_EQ(received[1].key, client.public_key);
  const KeyPair next = pair();
  sockets->set_keys(ServerKeys{next, {stranger.public_key}, {}}, nullptr);
  // A new server key makes all clients reconnect.
  ASSERT_TRUE(wait([&] { return !told.empty() && told.back().down; }));
  // Connections fail until libzmq has released the address and it is bound again.
  EXPECT_TRUE(wait([&] {
    EXPECT_EQ(say(with(client, {next.public_key})), nullptr);
    return trouble.find("does not allow") != std::string::npos;
  })) << trouble;
  EXPECT_NE(say(with(stranger, {server.public_key, next.public_key})), nullptr) << trouble;
  EXPECT_EQ(say(with(stranger, {server.public_key})), nullptr);
}

// The frames of a connected member are dropped once its key is removed from the list.
TEST_F(KeysTest, PeerFramesAreDroppedOnceTheKeyIsRevoked) {
  listen(true);
  ServerSockets::Options options;
  options.client_listen = options.peer_listen = "tcp://127.0.0.1:0";
  options.to_peers = with(member, {server.public_key});
  auto other = ServerSockets::bind(options);
  ASSERT_TRUE(other);
  (*other)->set_peer(NodeId(1), sockets->peer_address());
  std::vector<ServerInput> unused;
  const auto is_heard = [&] {
    received.clear();
    (*other)->poll(sys::mono_now() + kNsPerMs, &unused);
    (*other)->send_peer(NodeId(1), Bytes::copy("vote"));
    sockets->poll(sys::mono_now() + kNsPerMs, &received);
    return !received.empty() && received.front().from_peer &&
           received.front().key == member.public_key;
  };
  ASSERT_TRUE(wait(is_heard));
  sockets->set_keys(ServerKeys{server, {client.public_key}, {}}, nullptr);
  const uint64_t before = sockets->revoked_frames();
  EXPECT_TRUE(wait([&] { return !is_heard() && sockets->revoked_frames() > before; }));
  EXPECT_FALSE(is_heard());
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
