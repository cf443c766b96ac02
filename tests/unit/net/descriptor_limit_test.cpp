// descriptor_limit_test.cpp: connecting and listening in a process without a free file descriptor.
// libzmq aborts the process if it must look up a local address then.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <zmq.h>

#include <array>
#include <deque>

#include "net/context.hpp"
#include "net/endpoint.hpp"
#include "net/listener.hpp"
#include "net/poller.hpp"
#include "net/source_port.hpp"
#include "sys/clock.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

constexpr DurationNs kPatienceNs = 30 * kNsPerSecond;

Socket socket_of_type(int type) {
  auto socket = Socket::open(type);
  EXPECT_TRUE(socket && set_common_options(*socket, 1 << 20, 0).is_ok());
  return std::move(*socket);
}

Socket dealer() {
  Socket socket = socket_of_type(ZMQ_DEALER);
  EXPECT_TRUE(set_single_connection(socket, 0).is_ok() && socket.watch_connection().is_ok());
  return socket;
}

int first_event(Socket& socket) {
  Poller poller;
  poller.add(socket.monitor_fd());
  Socket::Event event;
  const Mono until = sys::mono_now() + kPatienceNs;
  while (!socket.next_event(&event) && sys::mono_now() < until) poller.wait(until);
  return event.what;
}

// Unlike test::Descriptors, this leaves none that another thread could free meanwhile.
class NoNewDescriptors {
 public:
  NoNewDescriptors() {
    ::getrlimit(RLIMIT_NOFILE, &before_);
    const rlimit low{3, before_.rlim_max};
    ::setrlimit(RLIMIT_NOFILE, &low);
  }
  ~NoNewDescriptors() { ::setrlimit(RLIMIT_NOFILE, &before_); }
  NoNewDescriptors(const NoNewDescriptors&) = delete;
  NoNewDescriptors& operator=(const NoNewDescriptors&) = delete;

 private:
  rlimit before_{};
};

TEST(DescriptorLimit, AConnectionFailsIfTheLastDescriptorGoesAfterItsPortWasChosen) {
  Socket socket = dealer();
  const auto way = with_source_port("tcp://127.0.0.1:9");
  ASSERT_TRUE(way);
  const NoNewDescriptors none;
  ASSERT_EQ(zmq_connect(socket.handle(), way->c_str()), 0);
  EXPECT_EQ(first_event(socket), ZMQ_EVENT_CONNECT_RETRIED);
}

// If a descriptor became free a moment later, the socket could connect to itself.
TEST(DescriptorLimit, NoConnectionStartsWithoutTheChoiceOfItsPort) {
  const NoNewDescriptors none;
  const Status status = with_source_port("tcp://127.0.0.1:9").status();
  EXPECT_EQ(status.code(), RAFTCS_ERR_RESOURCE_LIMIT);
  EXPECT_NE(status.text().find("ulimit -n"), std::string::npos) << status.text();
}

TEST(DescriptorLimit, ListeningFailsWithTheCause) {
  Socket socket = socket_of_type(ZMQ_ROUTER);
  const NoNewDescriptors none;
  for (const char* endpoint : {"tcp://127.0.0.1:0", "tcp://*:*", "tcp://lo:0"}) {
    const Status status = socket.bind(endpoint);
    EXPECT_NE(status.text().find("ulimit -n"), std::string::npos) << status.text();
  }
}

TEST(DescriptorLimit, AListenerWithANewKeyListensAgainWhenADescriptorIsFree) {
  Listener listener;
  ASSERT_TRUE(listener.open(socket_of_type(ZMQ_ROUTER), "tcp://127.0.0.1:0", 0).is_ok());
  const auto keys = make_key_pair();
  ASSERT_TRUE(keys);
  {
    const NoNewDescriptors none;
    listener.renew_key(*keys, sys::mono_now());
    listener.turn(sys::mono_now());
    listener.turn(sys::mono_now() + kPatienceNs);
    EXPECT_NE(listener.due(), Mono::never());
    EXPECT_NE(listener.status().text().find("ulimit -n"), std::string::npos);
  }
  const Mono until = sys::mono_now() + kPatienceNs;
  while (listener.due() != Mono::never() && sys::mono_now() < until) {
    Poller().wait(sys::mono_now() + kNsPerMs);
    listener.turn(listener.due());
  }
  EXPECT_TRUE(listener.status().is_ok()) << listener.status().text();
  Socket client = dealer();
  ASSERT_TRUE(client.connect(listener.told()).is_ok());
  EXPECT_EQ(first_event(client), ZMQ_EVENT_CONNECTED);
}

// libzmq reports a connection by its descriptor, which the program may have reused meanwhile.
TEST(DescriptorLimit, RefusingAConnectionThatHasEndedLeavesOtherSocketsAlone) {
  Listener listener;
  ASSERT_TRUE(listener.open(socket_of_type(ZMQ_ROUTER), "tcp://127.0.0.1:0", 0).is_ok());
  const sys::Descriptor client(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(static_cast<uint16_t>(std::stoi(split_endpoint(listener.told()).port)));
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  ASSERT_EQ(::connect(client.get(), reinterpret_cast<sockaddr*>(&to), sizeof to), 0);
  ::shutdown(client.get(), SHUT_WR);
  for (char byte = 0; ::read(client.get(), &byte, 1) > 0;) {
  }
  std::deque<sys::Descriptor> own;
  while (own.size() < 64) {
    std::array<int, 2> pair{};
    ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair.data()), 0);
    for (const int fd : pair) own.emplace_back(fd);
  }
  {
    const NoNewDescriptors none;
    listener.turn(sys::mono_now());
  }
  EXPECT_FALSE(listener.status().is_ok());
  for (const sys::Descriptor& each : own) EXPECT_EQ(::send(each.get(), "a", 1, MSG_NOSIGNAL), 1);
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
