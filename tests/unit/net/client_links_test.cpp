// client_links_test.cpp: a link that never connects does not block other links.
#include "net/client_links.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <thread>

#include "net/endpoint.hpp"
#include "net/poller.hpp"
#include "net/server_sockets.hpp"
#include "sys/clock.hpp"
#include "sys/resolver.hpp"

namespace raftcs::net::TEST_FILE {
namespace {

// An address that does not even answer a SYN: its accept queue is full and is never drained.
class Silent {
 public:
  Silent() : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    at_.sin_family = AF_INET;
    at_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof at_;
    EXPECT_EQ(::bind(listener_, reinterpret_cast<sockaddr*>(&at_), size), 0);
    EXPECT_EQ(::listen(listener_, 0), 0);
    EXPECT_EQ(::getsockname(listener_, reinterpret_cast<sockaddr*>(&at_), &size), 0);
    while (connects()) EXPECT_LT(waiting_.size(), 64u) << "the queue has no end";
  }
  ~Silent() {
    for (int fd : waiting_) ::close(fd);
    ::close(listener_);
  }
  std::string address() const { return "tcp://127.0.0.1:" + std::to_string(ntohs(at_.sin_port)); }

 private:
  bool connects() {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    waiting_.push_back(fd);
    ::connect(fd, reinterpret_cast<const sockaddr*>(&at_), sizeof at_);
    pollfd made{fd, POLLOUT, 0};
    return ::poll(&made, 1, 200) == 1;
  }

  int listener_;
  sockaddr_in at_{};
  std::vector<int> waiting_;
};

using Leave = std::function<void(std::unique_ptr<ClientLinks>&)>;

class PendingLink : public testing::TestWithParam<std::pair<const char*, Leave>> {};

// libzmq has one thread for all connections of the process. The test runs longer than a link
// lingers (kLingerMs), and longer than one connection attempt (kConnectTimeoutMs).
TEST_P(PendingLink, AbandoningItDoesNotBlockOtherConnections) {
  const Silent silent;
  ServerSockets::Options options;
  options.client_listen = options.peer_listen = "tcp://127.0.0.1:*";
  auto server = ServerSockets::bind(options);
  ASSERT_TRUE(server) << server.status().text();
  auto links = ClientLinks::create(1 << 20);
  ASSERT_TRUE(links);
  for (uint32_t id = 1; id <= 3; ++id) {
    ASSERT_TRUE((*links)->open(id, silent.address()).is_ok());
    ASSERT_TRUE((*links)->send(id, Bytes::copy("hello")));
  }
  auto others = ClientLinks::create(1 << 20);
  ASSERT_TRUE(others);
  GetParam().second(*links);

  uint32_t link = 0;
  const Mono end = sys::mono_now() + 3 * kNsPerSecond;
  while (sys::mono_now() < end) {
    // Each connection takes a port from the whole machine for a minute.
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    ASSERT_TRUE((*others)->open(++link, (*server)->client_address()).is_ok());
    ASSERT_TRUE((*others)->send(link, Bytes::copy("ping")));
    std::vector<ServerInput> got;
    // Count polls instead of time, because the machine may stall.
    for (int n = 0; got.empty() && n < 500; ++n) (*server)->poll(sys::mono_in_ms(10), &got);
    if (got.empty()) {
      // Terminating the context would hang as well.
      std::fprintf(stderr, "connection %u: nothing arrives any more\n", link);
      ::_exit(1);
    }
    (*others)->close(link);
  }
}

// The new object may be allocated at the addresses of the previous one.
TEST(ClientLinks, CanBeRecreatedImmediatelyWithAPendingLink) {
  const Silent silent;
  auto keep = ClientLinks::create(1 << 20);  // the context
  ASSERT_TRUE(keep);
  for (int n = 0; n < 100; ++n) {
    auto links = ClientLinks::create(1 << 20);
    ASSERT_TRUE(links);
    const Status opened = (*links)->open(1, silent.address());
    ASSERT_TRUE(opened.is_ok()) << n << ": " << opened.text();
  }
}

class AddressesInNumbers : public testing::TestWithParam<const char*> {};

// Sends more frames and bytes to a server and back than one call takes from a socket
// (kDrainFramesMax, kDrainBytesMax, kPollFramesMax). Sizes lie on both sides of kCopyBytesMax.
TEST_P(AddressesInNumbers, ManyFramesArriveInOrder) {
  if (!sys::is_own_address(GetParam())) GTEST_SKIP() << "this machine has no " << GetParam();
  ServerSockets::Options options;
  options.client_listen = options.peer_listen = endpoint_of(GetParam(), "*");
  auto server = ServerSockets::bind(options);
  auto links = ClientLinks::create(1 << 20);
  ASSERT_TRUE(server && links);
  ASSERT_TRUE((*links)->open(1, (*server)->client_address()).is_ok());
  constexpr size_t kFrames = 10'000;
  const auto frame = [](size_t n) {
    return Bytes::copy(std::to_string(n) + std::string(n % 2'000, 'x'));
  };
  std::vector<ServerInput> asked;
  for (size_t n = 0; n < kFrames; ++n) ASSERT_TRUE((*links)->send(1, frame(n)));
  const Mono end = sys::mono_now() + 20 * kNsPerSecond;
  while (asked.size() < kFrames && sys::mono_now() < end) {
    std::vector<ServerInput> some;
    (*server)->poll(end, &some);
    EXPECT_LE(some.size(), 4'096u) << "timers get their turn";
    for (ServerInput& input : some) asked.push_back(std::move(input));
  }
  ASSERT_EQ(asked.size(), kFrames);
  for (size_t n = 0; n < kFrames; ++n) {
    ASSERT_EQ(asked[n].frame, frame(n));
    ASSERT_TRUE((*server)->send_client(asked[n].conn, asked[n].frame));
  }
  std::vector<LinkInput> answers;
  while (answers.size() < kFrames && sys::mono_now() < end) {
    const size_t before = answers.size();
    (*links)->collect(&answers);
    EXPECT_LE(answers.size(), before + 4'096);
  }
  ASSERT_EQ(answers.size(), kFrames);
  for (size_t n = 0; n < kFrames; ++n) ASSERT_EQ(answers[n].frame, frame(n));
}

// A client that reads after the connection has closed gets all frames, and then the disconnect. The
// server's socket closes after the last frame is sent (kClientLingerMs).
TEST(ClientLinks, FramesReceivedBeforeADisconnectAreDelivered) {
  ServerSockets::Options options;
  options.client_listen = options.peer_listen = "tcp://127.0.0.1:*";
  auto server = ServerSockets::bind(options);
  auto links = ClientLinks::create(1 << 20);
  ASSERT_TRUE(server && links);
  ASSERT_TRUE((*links)->open(1, (*server)->client_address()).is_ok());
  ASSERT_TRUE((*links)->send(1, Bytes::copy("hello")));
  const Mono end = sys::mono_now() + 20 * kNsPerSecond;
  std::vector<ServerInput> asked;
  while (asked.empty() && sys::mono_now() < end) (*server)->poll(end, &asked);
  ASSERT_EQ(asked.size(), 1u);
  constexpr size_t kFrames = 200;
  for (size_t n = 0; n < kFrames; ++n)
    ASSERT_TRUE((*server)->send_client(asked[0].conn, Bytes::copy(std::to_string(n))));
  (*server)->close();
  std::this_thread::sleep_for(std::chrono::milliseconds(500));
  std::vector<LinkInput> answers;
  while ((answers.empty() || !answers.back().down) && sys::mono_now() < end)
    (*links)->collect(&answers);
  ASSERT_EQ(answers.size(), kFrames + 1);
  for (size_t n = 0; n < kFrames; ++n) ASSERT_EQ(answers[n].frame, Bytes::copy(std::to_string(n)));
}

// A server and a client that has sent one frame. The client sleeps as its runtime does.
class Talk : public testing::Test {
 protected:
  void SetUp() override {
    ServerSockets::Options options;
    options.client_listen = options.peer_listen = "tcp://127.0.0.1:*";
    auto server = ServerSockets::bind(options);
    auto links = ClientLinks::create(1 << 20);
    ASSERT_TRUE(server && links);
    server_ = std::move(*server);
    links_ = std::move(*links);
    ASSERT_TRUE(links_->open(1, server_->client_address()).is_ok());
    ASSERT_TRUE(links_->send(1, Bytes::copy("hello")));
    std::vector<ServerInput> asked;
    while (asked.empty() && in_time()) server_->poll(end_, &asked);
    ASSERT_EQ(asked.size(), 1u);
    conn_ = asked[0].conn;
  }
  bool in_time() const { return sys::mono_now() < end_; }
  std::vector<LinkInput> client_hears() {
    std::vector<LinkInput> inputs;
    Poller poller;
    while (inputs.empty() && in_time()) {
      poller.clear();
      links_->collect(&inputs, &poller);
      if (!inputs.empty() || !links_->drained()) continue;
      links_->watch(&poller);
      poller.wait(std::min(end_, links_->due()));
      if (in_time()) links_->collect(&inputs, &poller);
    }
    return inputs;
  }

  const Mono end_ = sys::mono_now() + 60 * kNsPerSecond;
  std::unique_ptr<ServerSockets> server_;
  std::unique_ptr<ClientLinks> links_;
  ConnId conn_ = 0;
};

TEST_F(Talk, PollingOnlySignalledLinksMissesNoFrameOrDisconnect) {
  for (int n = 0; n < 200; ++n) {
    ASSERT_TRUE(server_->send_client(conn_, Bytes::copy("answer")));
    // The pause lets the answer arrive first. A send then consumes the descriptor's signal.
    if (n % 2 == 0) std::this_thread::sleep_for(std::chrono::milliseconds(2));
    if (n % 4 < 2) {
      ASSERT_TRUE(links_->send(1, Bytes::copy("more")));
    }
    ASSERT_EQ(client_hears().size(), 1u) << n;
  }
  server_->close();
  const std::vector<LinkInput> last = client_hears();
  ASSERT_EQ(last.size(), 1u);
  EXPECT_TRUE(last[0].down);
}

TEST_F(Talk, AServerThatSleepsMissesNoFrameWhileAnotherThreadSends) {
  constexpr size_t kFrames = 300;
  std::mutex mutex;
  std::atomic<size_t> heard{0};
  std::thread core([&] {
    std::unique_lock lock(mutex);
    while (heard < kFrames && in_time()) {
      std::vector<ServerInput> inputs;
      server_->poll(end_, &inputs, &lock);
      heard += inputs.size();
    }
  });
  for (size_t n = 0; n < kFrames && in_time(); ++n) {
    {
      const std::lock_guard lock(mutex);  // the core cannot read the next frame yet
      EXPECT_TRUE(links_->send(1, Bytes::copy("question")));
      // Growing pauses put the send before, during and after the frame's arrival.
      std::this_thread::sleep_for(std::chrono::microseconds(10 * n));
      EXPECT_TRUE(server_->send_client(conn_, Bytes::copy("answer")));
      if (!server_->may_sleep_on(end_)) server_->wake();
    }
    while (heard <= n && in_time()) std::this_thread::yield();
  }
  EXPECT_TRUE(in_time());
  core.join();
  EXPECT_EQ(heard, kFrames);
}

// The test above seldom meets this case: the sleeper is quick to see the descriptor.
TEST_F(Talk, AFrameWhoseSignalASendHasConsumedWakesTheSleeper) {
  std::vector<ServerInput> inputs;
  server_->wake();
  server_->poll(end_, &inputs);
  ASSERT_TRUE(server_->send_client(conn_, Bytes::copy("answer")));
  ASSERT_TRUE(server_->may_sleep_on(end_));
  ASSERT_EQ(client_hears().size(), 1u);
  ASSERT_TRUE(links_->send(1, Bytes::copy("question")));
  bool may_sleep = true;
  while (may_sleep && in_time()) {
    ASSERT_TRUE(server_->send_client(conn_, Bytes::copy("answer")));
    may_sleep = server_->may_sleep_on(end_);
    ASSERT_EQ(client_hears().size(), 1u);
  }
  ASSERT_FALSE(may_sleep);
  server_->poll(end_, &inputs);
  EXPECT_EQ(inputs.size(), 1u);
}

TEST_F(Talk, AServerThatSleepsIsWokenForAnEarlierDeadlineOrANewPeer) {
  const auto fall_asleep = [&] {
    std::vector<ServerInput> none;
    server_->wake();
    server_->poll(end_, &none);
  };
  fall_asleep();
  EXPECT_TRUE(server_->may_sleep_on(end_));
  EXPECT_FALSE(server_->may_sleep_on(Mono()));
  server_->set_peer(NodeId(2), server_->peer_address());
  EXPECT_FALSE(server_->may_sleep_on(end_));
  fall_asleep();
  EXPECT_FALSE(server_->send_peer(NodeId(3), Bytes::copy("to nobody")));
  EXPECT_FALSE(server_->may_sleep_on(end_));
}

TEST(ClientLinks, AFrameLargerThanAServerTakesEndsItsConnection) {  // frame_bytes_max
  ServerSockets::Options options;
  options.client_listen = options.peer_listen = "tcp://127.0.0.1:*";
  options.frame_bytes_max = 1000;
  auto server = ServerSockets::bind(options);
  auto links = ClientLinks::create(1 << 20);
  ASSERT_TRUE(server && links);
  ASSERT_TRUE((*links)->open(1, (*server)->client_address()).is_ok());
  const Mono end = sys::mono_now() + 10 * kNsPerSecond;
  std::vector<ServerInput> got;
  ASSERT_TRUE((*links)->send(1, Bytes::copy(std::string(1000, 'x'))));
  while (got.empty() && sys::mono_now() < end) (*server)->poll(end, &got);
  ASSERT_EQ(got.size(), 1u);
  ASSERT_TRUE((*links)->send(1, Bytes::copy(std::string(1001, 'x'))));
  std::vector<LinkInput> inputs;
  while (inputs.empty() && sys::mono_now() < end) (*links)->collect(&inputs);
  ASSERT_EQ(inputs.size(), 1u);
  EXPECT_TRUE(inputs[0].down);
}

TEST(ClientLinks, AFrameLargerThanAClientTakesEndsItsConnection) {  // kLastFramesNs
  ServerSockets::Options options;
  options.client_listen = options.peer_listen = "tcp://127.0.0.1:*";
  auto server = ServerSockets::bind(options);
  auto links = ClientLinks::create(1000);
  ASSERT_TRUE(server && links);
  ASSERT_TRUE((*links)->open(1, (*server)->client_address()).is_ok());
  ASSERT_TRUE((*links)->send(1, Bytes::copy("frame")));
  const Mono end = sys::mono_now() + 10 * kNsPerSecond;
  std::vector<ServerInput> got;
  while (got.empty() && sys::mono_now() < end) (*server)->poll(end, &got);
  ASSERT_EQ(got.size(), 1u);
  for (const size_t size : {1000, 1001})
    ASSERT_TRUE((*server)->send_client(got[0].conn, Bytes::copy(std::string(size, 'x'))));
  std::vector<LinkInput> inputs;
  while (inputs.size() < 2 && sys::mono_now() < end) (*links)->collect(&inputs);
  ASSERT_EQ(inputs.size(), 2u);
  EXPECT_EQ(inputs[0].frame.size(), 1000u);
  EXPECT_TRUE(inputs[1].down);
}

// Frames for an address that does not answer must not fill the memory.
TEST(ClientLinks,
     TheSendQueueOfAPendingConnectionIsBounded) {  // kQueueFramesMax, kWaitingFramesMax
  const Silent silent;
  auto links = ClientLinks::create(1 << 20);
  ASSERT_TRUE(links);
  ASSERT_TRUE((*links)->open(1, silent.address()).is_ok());
  size_t taken = 0;
  while (taken < 100'000 && (*links)->send(1, Bytes::copy("frame"))) ++taken;
  EXPECT_EQ(taken, 20'000u);
  ASSERT_TRUE((*links)->open(2, "tcp://localhost:1").is_ok());  // a name, not looked up yet
  for (taken = 0; taken < 100'000 && (*links)->send(2, Bytes::copy("frame")); ++taken) continue;
  EXPECT_EQ(taken, 1'000u);
}

INSTANTIATE_TEST_SUITE_P(Both, AddressesInNumbers, testing::Values("127.0.0.1", "::1"));

INSTANTIATE_TEST_SUITE_P(
    Ways, PendingLink,
    testing::Values(std::pair<const char*, Leave>("Destroyed", [](auto& links) { links.reset(); }),
                    std::pair<const char*, Leave>("Closed",
                                                  [](auto& links) {
                                                    for (uint32_t id = 1; id <= 3; ++id)
                                                      links->close(id);
                                                  }),
                    std::pair<const char*, Leave>("AbandonedAndDestroyed",
                                                  [](auto& links) {
                                                    std::vector<LinkInput> down;
                                                    links->abandon(&down);
                                                    EXPECT_EQ(down.size(), 3u);
                                                    links.reset();
                                                  }),
                    std::pair<const char*, Leave>("OpenedAgain",
                                                  [](auto& links) {
                                                    const std::string nowhere = "tcp://127.0.0.1:9";
                                                    for (uint32_t id = 1; id <= 3; ++id)
                                                      EXPECT_TRUE(links->open(id, nowhere).is_ok());
                                                  }),
                    std::pair<const char*, Leave>("NeverReadAgain", [](auto&) {})),
    [](const auto& way) { return way.param.first; });

}  // namespace
}  // namespace raftcs::net::TEST_FILE
