// connection_limiter_test.cpp: which connection is closed when a limit is reached.
#include "gateway/connection_limiter.hpp"

#include <gtest/gtest.h>

#include <string>

namespace gateway::TEST_FILE {
namespace {

struct Guest : ConnectionLimiter::Member {
  Guest(char name, std::string& ended) : name_(name), ended_(ended) {}
  void end() override { ended_ += name_; }
  const char name_;
  std::string& ended_;
};

TEST(Crowds, TheLeastRecentlyServedConnectionIsEvicted) {
  std::string ended;
  Guest a('a', ended), b('b', ended), c('c', ended), d('d', ended);
  ConnectionLimiter crowd(3, 100);
  for (Guest* each : {&a, &b, &c}) crowd.join(*each);
  crowd.served(a);
  crowd.join(d);
  EXPECT_EQ(ended, "b");
  EXPECT_EQ(crowd.size(), 3u);
  crowd.served(b);
  crowd.set_bytes(b, 1000);
  crowd.leave(b);
  EXPECT_EQ(ended, "b") << "it has left already";
}

TEST(Crowds, OnlyConnectionsThatHoldMemoryAreEvictedForMemory) {
  std::string ended;
  Guest a('a', ended), b('b', ended), c('c', ended);
  ConnectionLimiter crowd(10, 100);
  for (Guest* each : {&a, &b, &c}) crowd.join(*each);
  crowd.set_bytes(b, 60);
  crowd.set_bytes(c, 40);
  EXPECT_EQ(ended, "");
  crowd.set_bytes(c, 41);
  EXPECT_EQ(ended, "b");
  crowd.set_bytes(c, 0);
  crowd.set_bytes(a, 100);
  EXPECT_EQ(ended, "b");
  crowd.set_bytes(a, 101);
  EXPECT_EQ(ended, "ba") << "one alone can be too much, too";
}

TEST(Crowds, EachConnectionIsClosedAtItsDeadline) {
  std::string ended;
  Guest a('a', ended), b('b', ended), c('c', ended);
  ConnectionLimiter crowd(10, 100);
  for (Guest* each : {&a, &b, &c}) crowd.join(*each);
  const auto now = ConnectionLimiter::Clock::now();
  crowd.set_deadline(a, now);
  crowd.set_deadline(b, now + std::chrono::seconds(1));
  crowd.end_late(now);
  EXPECT_EQ(ended, "a");
  crowd.end_late(now + std::chrono::hours(1));
  EXPECT_EQ(ended, "ab");
}

}  // namespace
}  // namespace gateway::TEST_FILE
