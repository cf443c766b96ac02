// run_meter_test.cpp: the meter's window, its bounds, and what it blames for a wait.
#include "tables/scheduler/run_meter.hpp"

#include <gtest/gtest.h>

namespace raftcs::tables::TEST_FILE {
namespace {

class RunMeterTest : public testing::Test {
 protected:
  RunMeterTest() {
    code.methods = {{.name = "quick"}, {.name = "slow"}};
    meter.set_code(&code);
  }
  RunMeter::Run run(std::string_view method, CallerId caller, DurationNs run_ns,
                    DurationNs wait_ns = 0) {
    now = now + run_ns;
    meter.set_time(now);
    const RunMeter::Run made{.row = meter.row_of(RunKind::command, method),
                             .caller = caller,
                             .since = now + -(run_ns + wait_ns),
                             .run_ns = run_ns};
    meter.ran(made);
    return made;
  }

  Definition code;
  Mono now{kNsPerSecond};
  RunMeter meter{now};
};

TEST_F(RunMeterTest, RecentCountsExpireAndTotalsStay) {
  const RunMeter::RowId row = run("slow", 1, kNsPerSecond).row;
  meter.set_time(now + 30 * kNsPerSecond);
  EXPECT_EQ(meter.row(row).counts.recent().calls, 1u);
  meter.set_time(now + 40 * kNsPerSecond);
  EXPECT_EQ(meter.row(row).counts.recent().calls, 0u);
  EXPECT_EQ(meter.window_ns(), 31 * kNsPerSecond);
  EXPECT_EQ(meter.busy_ns(), kNsPerSecond);
}

TEST_F(RunMeterTest, AWaitIsBlamedOnWhatRanMeanwhile) {
  run("quick", 1, 10 * kNsPerSecond);
  run("slow", 2, kNsPerSecond);
  const RunMeter::Run waited = run("quick", 1, 1000, kNsPerSecond);
  const auto blocker = meter.find_blocker(WorkerRole::commands, waited.since, &waited);
  ASSERT_TRUE(blocker);
  EXPECT_EQ(meter.row(blocker->row).name, "slow");
  EXPECT_EQ(blocker->caller, 2u);
  now = now + 5 * kNsPerSecond;
  const RunMeter::Run alone = run("slow", 1, 2 * kNsPerSecond, kNsPerSecond);
  EXPECT_FALSE(meter.find_blocker(WorkerRole::commands, alone.since, &alone));
}

TEST_F(RunMeterTest, ALateBusyCallerIsFoundAmongManyInBoundedMemory) {
  constexpr CallerId kBusy = 5000;
  for (CallerId i = 0; i < 40'000; ++i) {
    run("unknown" + std::to_string(i), 1 + i % 1000, 100'000);
    if (i >= 30'000) run("quick", kBusy, 100'000);
  }
  EXPECT_EQ(meter.rows().size(), 2u);
  EXPECT_EQ(meter.callers().size(), RunMeter::kCallersMax);
  const auto time_of = [](const RunMeter::Caller& each) { return each.counts.recent().run_ns; };
  EXPECT_EQ(std::ranges::max(meter.callers(), {}, time_of).id, kBusy);
}

TEST(RunTimes, AnUntimedBatchChargesItsExcessToTheLastCall) {
  std::vector<CallResult> results(2);
  estimate_run_times(results, kNsPerSecond);
  EXPECT_EQ(results[0].run_ns, kBatchSliceNs / 2);
  EXPECT_EQ(results[1].run_ns, kNsPerSecond - kBatchSliceNs / 2);
}

}  // namespace
}  // namespace raftcs::tables::TEST_FILE
