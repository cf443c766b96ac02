// Detecting connections that are receiving part of a long frame.
#include "net/receiving_connections.hpp"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

namespace raftcs::net::TEST_FILE {
namespace {

class IncomingLinesTest : public testing::Test {
 protected:
  void SetUp() override {
    listener_ = socket(AF_INET, SOCK_STREAM, 0);
    address_.sin_family = AF_INET;
    address_.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address_;
    ASSERT_EQ(bind(listener_, reinterpret_cast<sockaddr*>(&address_), size), 0);
    ASSERT_EQ(getsockname(listener_, reinterpret_cast<sockaddr*>(&address_), &size), 0);
    ASSERT_EQ(listen(listener_, 10), 0);
  }
  void TearDown() override {
    for (const int fd : {listener_, here_, there_}) close(fd);
  }
  void connect_line() {
    there_ = socket(AF_INET, SOCK_STREAM, 0);
    ASSERT_EQ(connect(there_, reinterpret_cast<sockaddr*>(&address_), sizeof address_), 0);
    here_ = accept(listener_, nullptr, nullptr);
    ASSERT_GE(here_, 0);
  }
  void bring(size_t bytes) {
    const std::string text(bytes, 'x');
    ASSERT_EQ(send(there_, text.data(), bytes, 0), static_cast<ssize_t>(bytes));
  }
  std::vector<uint32_t> look() {
    now_ = now_ + kNsPerSecond;
    std::vector<uint32_t> moving;
    lines_.look(now_, &moving);
    return moving;
  }
  IncomingLines lines_;
  Mono now_{kNsPerSecond};
  sockaddr_in address_{};
  int listener_ = -1, here_ = -1, there_ = -1;
};

TEST_F(IncomingLinesTest, BytesWithoutAFrameAreASignOfLife) {
  connect_line();
  EXPECT_TRUE(lines_.frame_came(7, now_));
  lines_.has_descriptor(7, here_, now_);
  EXPECT_FALSE(lines_.frame_came(7, now_));
  bring(500);
  EXPECT_TRUE(look().empty()) << "these may have been the frame";
  bring(500);
  EXPECT_EQ(look(), std::vector<uint32_t>{7});
  EXPECT_TRUE(look().empty());
  bring(20);
  EXPECT_TRUE(look().empty()) << "a heartbeat";
  close(here_);
  here_ = -1;
  EXPECT_TRUE(look().empty());
  EXPECT_TRUE(lines_.frame_came(7, now_)) << "it was forgotten";
}

TEST_F(IncomingLinesTest, AtMostAThousandConnectionsAreCheckedPerPass) {  // kCheckedAtOnceMax
  connect_line();
  for (uint32_t conn = 1; conn <= 2'500; ++conn) lines_.has_descriptor(conn, here_, now_);
  bring(10);
  for (int i = 0; i < 3; ++i) look();
  size_t found = 0;
  for (int i = 0; i < 3; ++i) {
    bring(500);
    found = look().size();
    EXPECT_GT(found, 0u);
    EXPECT_LE(found, 1'000u);
  }
}

}  // namespace
}  // namespace raftcs::net::TEST_FILE
