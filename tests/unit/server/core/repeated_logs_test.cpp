// repeated_logs_test.cpp: a repeated event is logged once, and then with a count.
#include "server/core/repeated_logs.hpp"

#include <gtest/gtest.h>

namespace raftcs::server::TEST_FILE {
namespace {

Mono at(int64_t seconds) { return Mono{} + (1'000'000 + seconds) * kNsPerSecond; }

// kRepeatPauseNs, kRepeatPauseGrows, kRepeatPauseMaxNs
TEST(Repeats, AreLoggedOnceAndThenCounted) {
  Repeats repeats;
  EXPECT_EQ(repeats.tell("a", "a cannot", at(0)), "a cannot");
  EXPECT_EQ(repeats.tell("b", "b cannot", at(1)), "b cannot");
  EXPECT_EQ(repeats.tell("a", "a cannot", at(1)), "");
  EXPECT_EQ(repeats.tell("a", "a cannot", at(9)), "");
  EXPECT_EQ(repeats.tell("a", "a cannot", at(10)), "a cannot (3 times in 10 s)");
  int lines = 0;
  for (int64_t second = 11; second <= 24 * 3'600; ++second)
    lines += repeats.tell("a", "a cannot", at(second)).empty() ? 0 : 1;
  EXPECT_EQ(lines, 26);  // after 1, 6 and 36 minutes, then each hour
}

TEST(Repeats, AnEventCountsAsNewAfterTenQuietMinutes) {  // kForgottenNs
  Repeats repeats;
  repeats.tell("a", "a cannot", at(0));
  EXPECT_EQ(repeats.tell("a", "a cannot", at(599)), "a cannot (1 times in 599 s)");
  EXPECT_EQ(repeats.tell("a", "a cannot", at(599 + 600)), "a cannot");
}

TEST(Repeats, AtMost64EventsAreTracked) {  // kLoggedKeysMax
  Repeats repeats;
  for (int i = 0; i < 64; ++i) EXPECT_NE(repeats.tell(std::to_string(i), "x", at(0)), "");
  EXPECT_EQ(repeats.tell("another", "x", at(9)), "");
  EXPECT_EQ(repeats.tell("another", "x", at(10)), "x");
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
