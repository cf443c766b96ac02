// server_sockets_test.cpp: what a node says about where it listens.
#include "net/server_sockets.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <malloc.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <thread>

#include "sys/clock.hpp"
#include "tests/support/descriptors.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

std::unique_ptr<ServerSockets> bound(const std::string& client, const std::string& peer) {
  ServerSockets::Options options;
  options.client_listen = client;
  options.peer_listen = peer;
  auto sockets = ServerSockets::bind(options);
  EXPECT_TRUE(sockets) << sockets.status().text();
  return sockets ? std::move(*sockets) : nullptr;
}

// The port of "tcp://HOST:PORT"; 0 when the host is another.
int port_at(const std::string& address, const std::string& host) {
  const std::string head = "tcp://" + host + ":";
  return address.starts_with(head) ? std::atoi(address.c_str() + head.size()) : 0;
}

TEST(ServerSockets, Ipv4AddressesAreToldAsTheyWereGiven) {
  auto sockets = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_NE(sockets, nullptr);
  int client = port_at(sockets->client_address(), "127.0.0.1");
  int peer = port_at(sockets->peer_address(), "127.0.0.1");
  EXPECT_GT(client, 0) << sockets->client_address();
  EXPECT_GT(peer, 0) << sockets->peer_address();
  EXPECT_NE(client, peer);
}

TEST(ServerSockets, ATakenPortIsRefusedWithAReason) {
  auto sockets = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_NE(sockets, nullptr);
  ServerSockets::Options options;
  options.client_listen = sockets->client_address();
  options.peer_listen = "tcp://127.0.0.1:0";
  auto second = ServerSockets::bind(options);
  ASSERT_FALSE(second);
  EXPECT_EQ(second.status().code(), RAFTCS_ERR_IO);
  EXPECT_NE(second.status().text().find(options.client_listen), std::string::npos);
}

TEST(ServerSockets, PortsAreFreeAtOnceAlsoWithAForkedChild) {
  const auto context = Context::get();  // as a client in the same process keeps it
  // On this address no other test takes the ports in between.
  auto sockets = bound("tcp://127.0.0.77:0", "tcp://127.0.0.77:0");
  ASSERT_NE(sockets, nullptr);
  const std::string client = sockets->client_address(), peer = sockets->peer_address();
  const pid_t child = ::fork();
  ASSERT_GE(child, 0);
  if (child == 0) ::_exit(::pause());
  for (int i = 0; i < 100 && sockets != nullptr; ++i) {
    sockets.reset();
    sockets = bound(client, peer);
  }
  ::kill(child, SIGKILL);
  ::waitpid(child, nullptr, 0);
}

// A peer by hand, which says nothing but the bytes that it is told to.
class RawPeer {
 public:
  explicit RawPeer(const std::string& address) : fd_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    at.sin_port = htons(static_cast<uint16_t>(port_at(address, "127.0.0.1")));
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
    std::string greeting("\xff\0\0\0\0\0\0\0\x01\x7f\x03\0NULL", 16);
    greeting.resize(64);
    const std::string ready(
        "\x04\x1c\x05READY\x0bSocket-Type\0\0\0\x06"
        "DEALER",
        30);
    EXPECT_TRUE(say(greeting + ready));
  }
  ~RawPeer() { ::close(fd_); }
  bool say(const std::string& bytes) {
    return ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL) ==
           static_cast<ssize_t>(bytes.size());
  }
  bool is_connected() const {
    char bytes[4096];
    ssize_t n;
    while ((n = ::recv(fd_, bytes, sizeof bytes, MSG_DONTWAIT)) > 0) {
    }
    return n < 0 && errno == EAGAIN;
  }
  std::string heard() {
    char bytes[4096];
    const ssize_t n = ::recv(fd_, bytes, sizeof bytes, MSG_DONTWAIT);
    return std::string(bytes, static_cast<size_t>(std::max<ssize_t>(n, 0)));
  }

 private:
  int fd_;
};

// libzmq takes a line for dead when it has had no whole message in the time.
TEST(ServerSockets, AFrameMayTakeLongOnASlowLine) {  // kHeartbeatIntervalMs, kHeartbeatTimeoutMs
  auto to = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_NE(to, nullptr);
  RawPeer from(to->peer_address());
  constexpr int kSteps = 65;  // of a tenth of a second
  EXPECT_TRUE(from.say(std::string("\x02\0\0\0\0\0\0\0", 8) + static_cast<char>(kSteps)));
  std::vector<ServerInput> inputs;
  for (int n = 0; n < kSteps; ++n) {
    to->poll(sys::mono_now() + kNsPerSecond / 10, &inputs);
    EXPECT_TRUE(inputs.empty());
    if (!from.say("x")) break;
  }
  for (int n = 0; n < 20 && inputs.empty(); ++n)
    to->poll(sys::mono_now() + kNsPerSecond / 10, &inputs);
  EXPECT_EQ(inputs.size(), 1u);
  // How long the other side should wait, in tenths of a second.
  const std::string heard = from.heard();
  const size_t ping = heard.find("\4PING");
  ASSERT_LT(ping + 6, heard.size());
  EXPECT_GE(static_cast<uint8_t>(heard[ping + 5]) << 8 | static_cast<uint8_t>(heard[ping + 6]),
            300);
}

// Its frames are one and the same here, so that the test needs little memory.
TEST(ServerSockets, AClientThatDoesNotReadGetsNoMore) {  // kUnreadBytesMax
  auto sockets = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_NE(sockets, nullptr);
  RawPeer client(sockets->client_address());
  std::vector<ServerInput> inputs;
  const Mono end = sys::mono_now() + 60 * kNsPerSecond;
  while (client.heard().find("READY") == std::string::npos && sys::mono_now() < end)
    sockets->poll(sys::mono_in_ms(10), &inputs);
  ASSERT_TRUE(client.say(std::string("\0\1x", 3)));
  while (inputs.empty() && sys::mono_now() < end) sockets->poll(end, &inputs);
  ASSERT_EQ(inputs.size(), 1u);
  const Bytes frame = Bytes::copy(std::string(1 << 20, 'f'));
  int taken = 0;
  while (taken < 400 && sockets->send_client(inputs[0].conn, frame)) ++taken;
  EXPECT_GE(taken, 256);
  EXPECT_LT(taken, 300);  // the kernel has some
  EXPECT_TRUE(sockets->send_client(inputs[0].conn, Bytes::copy("small")));
  while (!sockets->send_client(inputs[0].conn, frame) && sys::mono_now() < end)
    ASSERT_TRUE(client.is_connected());  // reads what is there
  EXPECT_LT(sys::mono_now(), end);
}

// What waits for a line that takes nothing any more is given up by TCP, long before that.
TEST(ServerSockets, ADeadLineIsNoticedByItsSilence) {  // kDeadLineMs
  auto from = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  auto to = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_TRUE(from && to);
  from->set_peer(NodeId(2), to->peer_address());
  const Mono end = sys::mono_now() + 5 * kNsPerSecond;
  while (!from->send_peer(NodeId(2), Bytes::copy("frame")) && sys::mono_now() < end)
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  int lines = 0;
  for (int fd = 0; fd < 256; ++fd) {
    sockaddr_storage peer;
    socklen_t size = sizeof peer;
    if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    if (peer.ss_family != AF_INET && peer.ss_family != AF_INET6) continue;
    unsigned timeout_ms = 0;
    size = sizeof timeout_ms;
    EXPECT_EQ(::getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &timeout_ms, &size), 0);
    EXPECT_TRUE(timeout_ms > 0 && timeout_ms <= 5000) << timeout_ms;
    ++lines;
  }
  EXPECT_EQ(lines, 2);  // both ends of one
}

// kReconnectNs, kReconnectMaxNs, kPeerConnectTimeoutMs
TEST(ServerSockets, APeerThatComesBackIsReachedSoon) {
  auto from = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  auto to = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_TRUE(from && to);
  const std::string address = to->peer_address();
  from->set_peer(NodeId(2), address);
  const auto arrives = [&](DurationNs within) {
    std::vector<ServerInput> inputs;
    for (const Mono end = sys::mono_now() + within; inputs.empty() && sys::mono_now() < end;) {
      from->send_peer(NodeId(2), Bytes::copy("frame"));
      to->poll(sys::mono_now() + kNsPerSecond / 100, &inputs);
    }
    return !inputs.empty();
  };
  ASSERT_TRUE(arrives(10 * kNsPerSecond));
  to->close();
  to.reset();
  std::this_thread::sleep_for(std::chrono::milliseconds(1'500));
  to = bound("tcp://127.0.0.1:0", address);
  ASSERT_NE(to, nullptr);
  EXPECT_TRUE(arrives(2 * kNsPerSecond)) << "attempts became rare while it was away";
}

// A follower keeps commands by the thousand; libzmq receives each into a buffer of 8 KiB.
TEST(ServerSockets, WhatIsKeptOfAFrameCostsWhatItWeighs) {  // kReceiveBufferBytes
  auto from = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  auto to = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_TRUE(from && to);
  from->set_peer(NodeId(2), to->peer_address());
  const Bytes frame = Bytes::copy(std::string(100, 'x'));
  std::vector<ServerInput> kept;
  const Mono end = sys::mono_now() + 60 * kNsPerSecond;
  const auto one_more = [&] {
    const size_t before = kept.size();
    while (!from->send_peer(NodeId(2), frame) && sys::mono_now() < end)
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    while (kept.size() == before && sys::mono_now() < end) to->poll(end, &kept);
  };
  one_more();
  const size_t before = ::mallinfo2().uordblks;
  constexpr size_t kFrames = 2'000;
  while (kept.size() <= kFrames && sys::mono_now() < end) one_more();
  ASSERT_EQ(kept.size(), kFrames + 1);
  const size_t after = ::mallinfo2().uordblks;
  EXPECT_LT((after - before) / kFrames, 1'000u) << "bytes of memory for each";
  const Bytes large = Bytes::copy(std::string(9'000, 'x'));
  ASSERT_TRUE(from->send_peer(NodeId(2), large));
  while (kept.size() == kFrames + 1 && sys::mono_now() < end) to->poll(end, &kept);
  EXPECT_EQ(kept.back().frame, large);
}

// libzmq gives an address up for good where something once spoke another protocol.
TEST(ServerSockets, APeerIsReachedThoughAnotherProgramWasThereBefore) {
  auto from = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_NE(from, nullptr);
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  sockaddr_in at{};
  at.sin_family = AF_INET;
  at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof at;
  ASSERT_EQ(::bind(listener, reinterpret_cast<sockaddr*>(&at), size), 0);
  ASSERT_EQ(::listen(listener, 8), 0);
  ASSERT_EQ(::getsockname(listener, reinterpret_cast<sockaddr*>(&at), &size), 0);
  const std::string address = "tcp://127.0.0.1:" + std::to_string(ntohs(at.sin_port));

  from->set_peer(NodeId(2), address);
  const int line = ::accept(listener, nullptr, nullptr);
  const std::string http2("\0\0\x12\4\0\0\0\0\0\0\3\0\0\0\x80\0\4\0\1\0\0\0\5\0\xff\xff\xff", 27);
  ASSERT_EQ(::send(line, http2.data(), http2.size(), 0), 27);
  const Mono end = sys::mono_now() + 5 * kNsPerSecond;
  while (from->peer_trouble().empty() && sys::mono_now() < end) {
    std::vector<ServerInput> none;
    from->poll(sys::mono_now() + kNsPerSecond / 10, &none);
  }
  EXPECT_NE(from->peer_trouble().find("speaks another protocol"), std::string::npos)
      << from->peer_trouble();
  ::close(line);
  ::close(listener);

  auto to = bound("tcp://127.0.0.1:0", address);
  ASSERT_NE(to, nullptr);
  std::vector<ServerInput> inputs;
  while (inputs.empty() && sys::mono_now() < end) {
    from->send_peer(NodeId(2), Bytes::copy("frame"));
    to->poll(sys::mono_now() + kNsPerSecond / 100, &inputs);
  }
  EXPECT_FALSE(inputs.empty());
  EXPECT_EQ(from->peer_trouble(), "");
}

// A listener of libzmq that has no descriptor for a newcomer asks again with all of a core.
TEST(ServerSockets, WithoutDescriptorsNobodyNewIsTakenUntilThereAreSome) {
  auto to = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_NE(to, nullptr);
  EXPECT_TRUE(to->listening().is_ok());
  const std::string address = to->client_address();
  const auto turn = [&](DurationNs ns) {
    std::vector<ServerInput> inputs;
    for (const Mono end = sys::mono_now() + ns; sys::mono_now() < end;) to->poll(end, &inputs);
  };
  const RawPeer early(address);
  turn(kNsPerSecond / 2);  // libzmq's thread closes the sockets of earlier tests, which lingered
  {
    test::Descriptors none(1);
    const RawPeer client(address);  // takes the one, and its connection waits
    turn(kNsPerSecond / 2);
    EXPECT_NE(to->listening().text().find("file descriptors"), std::string::npos);
    timespec before{}, after{};
    ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &before);
    turn(kNsPerSecond);
    ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &after);
    const double busy = static_cast<double>(after.tv_sec - before.tv_sec) +
                        static_cast<double>(after.tv_nsec - before.tv_nsec) / 1e9;
    EXPECT_LT(busy, 0.2) << "seconds of a core";
    EXPECT_TRUE(early.is_connected());
    EXPECT_FALSE(client.is_connected());
  }
  turn(kNsPerSecond);  // kLookForRoomNs
  EXPECT_TRUE(to->listening().is_ok()) << to->listening().text();
  const RawPeer client(address);
  EXPECT_EQ(to->client_address(), address);
}

TEST(ServerSockets, APeerWithoutASocketIsConnectedLater) {
  auto from = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  auto to = bound("tcp://127.0.0.1:0", "tcp://127.0.0.1:0");
  ASSERT_TRUE(from && to);
  const Bytes frame = Bytes::copy("frame");
  {
    const test::Descriptors none(0);
    from->set_peer(NodeId(2), to->peer_address());
    EXPECT_FALSE(from->send_peer(NodeId(2), frame));
    EXPECT_NE(from->peer_trouble().find("open files"), std::string::npos) << from->peer_trouble();
  }
  for (size_t free = 1; free < 10; ++free) {  // for a part of what a connection needs
    const test::Descriptors few(free);
    from->set_peer(NodeId(2), "");
    from->set_peer(NodeId(2), to->peer_address());
    from->send_peer(NodeId(2), frame);
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  const Mono end = sys::mono_now() + 2 * kNsPerSecond;
  bool sent = false;
  while (!sent && sys::mono_now() < end) {
    sent = from->send_peer(NodeId(2), frame);
    if (!sent) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  EXPECT_TRUE(sent);
  EXPECT_EQ(from->peer_trouble(), "");
  std::vector<ServerInput> inputs;
  while (inputs.empty() && sys::mono_now() < end)
    to->poll(sys::mono_now() + kNsPerSecond / 10, &inputs);
  EXPECT_FALSE(inputs.empty());
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
