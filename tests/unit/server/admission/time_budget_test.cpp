// A deterministic service admits what it can finish in time.
#include "server/admission/time_budget.hpp"

#include <gtest/gtest.h>

namespace raftcs::server::TEST_FILE {

TEST(TimeBudgets, AdmitByTheWaitAndTheShare) {
  TimeBudget budget;
  const auto admits = [&budget](uint64_t timeout_ms, uint64_t own_calls) {
    return budget.admits(Deadline::after(timeout_ms, Mono()), own_calls, 250 * kNsPerMs);
  };
  for (const DurationNs took_ms : {100, 100, 9000}) budget.ran(1, took_ms * kNsPerMs);
  EXPECT_TRUE(admits(1, 0)) << "idle";
  budget.commands = 4;
  EXPECT_TRUE(admits(700, 0));
  EXPECT_FALSE(admits(700, 1));
  EXPECT_TRUE(admits(1000, 4));
  budget.commands = 250;
  EXPECT_TRUE(admits(30'000, 250));
  EXPECT_FALSE(admits(20'000, 0));
  EXPECT_TRUE(admits(0, 250)) << "no deadline";
}

}  // namespace raftcs::server::TEST_FILE
