// Callers that got their replies together send their next commands together, after a short wait.
#include "client/send_batching.hpp"

#include <gtest/gtest.h>

namespace raftcs::client::TEST_FILE {
namespace {

constexpr Mono kBegin{kNsPerSecond};

bool waits(const Returns& returns) { return !returns.are_enough(1); }

TEST(Returns, SendingWaitsOnlyAfterEightTo256Replies) {  // kReturnsMin, kReturnsMax
  for (const size_t commands : {0, 1, 7, 8, 64, 256, 257}) {
    Returns returns;
    returns.answered(commands, kBegin);
    const bool is_awaited = commands >= 8 && commands <= 256;
    EXPECT_EQ(waits(returns), is_awaited) << commands;
    EXPECT_EQ(returns.due() != Mono::never(), is_awaited) << commands;
    EXPECT_FALSE(returns.are_enough(0));
  }
}

TEST(Returns, CommandsAlreadyTakenAreNoLongerAwaited) {
  Returns returns;
  returns.answered(64, kBegin);
  EXPECT_FALSE(returns.are_enough(63));
  returns.taken(60, kBegin + 1);
  EXPECT_FALSE(returns.are_enough(3));
  EXPECT_TRUE(returns.are_enough(4));
  returns.taken(4, kBegin + kNsPerSecond);  // all have arrived, so batching does not pause
  EXPECT_EQ(returns.due(), Mono::never());
  returns.answered(64, kBegin + kNsPerSecond);
  EXPECT_TRUE(waits(returns));
}

TEST(Returns, AnyOtherCallEndsTheWait) {
  Returns returns;
  returns.answered(64, kBegin);
  returns.hurry();
  EXPECT_FALSE(waits(returns));
}

TEST(Returns, BatchingPausesAfterAWaitTimesOut) {  // kReturnNs, kPausedIterations
  Returns returns;
  returns.answered(64, kBegin);
  returns.answered(64, kBegin + kNsPerMs / 2);  // further replies do not extend the wait
  const Mono due = returns.due();
  EXPECT_EQ(due, kBegin + kNsPerMs);
  returns.taken(1, due);
  for (int turn = 0; turn < 32; ++turn) {
    returns.answered(64, due);
    ASSERT_FALSE(waits(returns)) << turn;
  }
  returns.answered(64, due);
  EXPECT_TRUE(waits(returns));
}

}  // namespace
}  // namespace raftcs::client::TEST_FILE
