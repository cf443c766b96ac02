// local_link_test.cpp: connections between a server and the clients in its process.
#include "net/local_link.hpp"

#include <gtest/gtest.h>
#include <poll.h>

#include <string>
#include <thread>

namespace raftcs::net {
namespace {

class LocalLinkTest : public testing::Test {
 protected:
  std::vector<LocalListener::Frame> requests(size_t bytes_max = SIZE_MAX) {
    std::vector<LocalListener::Frame> frames;
    has_more_ = server_->receive(bytes_max, &frames);
    return frames;
  }
  static bool is_readable(const LocalLink& link, int timeout_ms = 0) {
    pollfd item{link.fd(), POLLIN, 0};
    return ::poll(&item, 1, timeout_ms) == 1;
  }

  const std::shared_ptr<LocalListener> server_ = std::make_shared<LocalListener>();
  std::unique_ptr<LocalLink> link_ = LocalLink::connect(server_);
  std::vector<Bytes> replies_;
  bool has_more_ = false;
};

TEST_F(LocalLinkTest, EachLinkGetsOnlyItsOwnReplies) {
  const std::unique_ptr<LocalLink> other = LocalLink::connect(server_);
  std::string text = "one";
  ASSERT_TRUE(link_->send(Bytes::borrow(text.data(), text.size())));
  text = "two";
  ASSERT_TRUE(other->send(Bytes::borrow(text.data(), text.size())));
  const auto frames = requests();
  ASSERT_EQ(frames.size(), 2u);
  EXPECT_EQ(frames[0].bytes.view(), "one");
  ASSERT_TRUE(server_->send(frames[1].conn, frames[1].bytes));
  EXPECT_FALSE(is_readable(*link_));
  ASSERT_TRUE(is_readable(*other));
  EXPECT_TRUE(other->receive(&replies_));
  ASSERT_EQ(replies_.size(), 1u);
  EXPECT_EQ(replies_[0].view(), "two");
  EXPECT_FALSE(is_readable(*other));
}

TEST_F(LocalLinkTest, TheLastFramesOfAClosedLinkArrive) {
  ASSERT_TRUE(link_->send(Bytes::copy("close")));
  link_.reset();
  const auto frames = requests();
  ASSERT_EQ(frames.size(), 1u);
  EXPECT_FALSE(server_->send(frames[0].conn, Bytes::copy("closed")));
}

TEST_F(LocalLinkTest, AClientLearnsAtOnceThatTheServerHasClosed) {
  const std::unique_ptr<LocalLink> idle = LocalLink::connect(server_);
  ASSERT_TRUE(link_->send(Bytes::copy("hello")));
  ASSERT_TRUE(server_->send(requests().at(0).conn, Bytes::copy("goodbye")));
  server_->set_on_frame([](size_t) { ADD_FAILURE() << "called after close()"; });
  server_->close();
  EXPECT_TRUE(is_readable(*idle));
  EXPECT_FALSE(link_->send(Bytes::copy("late")));
  EXPECT_FALSE(link_->receive(&replies_));
  EXPECT_EQ(replies_.size(), 1u);
  EXPECT_FALSE(LocalLink::connect(server_)->send(Bytes::copy("later")));
}

TEST_F(LocalLinkTest, BothQueuesAreBounded) {
  const Bytes large = Bytes::copy(std::string(1 << 20, 'x'));
  size_t sent = 0, replied = 0;
  while (sent < 100'000 && link_->send(large)) ++sent;
  EXPECT_LT(sent, 100'000u);
  const auto frames = requests(2 * large.size());
  ASSERT_EQ(frames.size(), 2u);
  EXPECT_TRUE(has_more_);
  while (replied < 1000 && server_->send(frames[0].conn, large)) ++replied;
  EXPECT_EQ(replied, 256u);
  EXPECT_TRUE(link_->receive(&replies_));
  EXPECT_TRUE(server_->send(frames[0].conn, large));
}

TEST_F(LocalLinkTest, NoWakeUpIsLostBetweenThreads) {
  constexpr size_t kFrames = 20'000;
  ASSERT_TRUE(link_->send(Bytes::copy("hello")));
  const uint64_t conn = requests().at(0).conn;
  const std::jthread sender([&] {
    for (size_t i = 0; i < kFrames; ++i)
      EXPECT_TRUE(server_->send(conn, Bytes::copy(std::to_string(i))));
  });
  for (size_t received = 0; received < kFrames;) {
    ASSERT_TRUE(is_readable(*link_, 60'000));
    ASSERT_TRUE(link_->receive(&replies_));
    for (const Bytes& reply : replies_) ASSERT_EQ(reply.view(), std::to_string(received++));
  }
}

}  // namespace
}  // namespace raftcs::net
