// command_queue_test.cpp: the shares of time that clients and tasks get from the command worker.
#include "tables/scheduler/command_queue.hpp"

#include <gtest/gtest.h>

#include <map>

namespace raftcs::tables::TEST_FILE {

constexpr FlowId kTimers = 0;

struct Work {
  FlowId flow = 0;
  DurationNs takes_ns = 0;
  bool is_task() const { return flow == kTimers; }
  static size_t payload_bytes() { return 0; }
};

class CommandQueueTest : public testing::Test {
 protected:
  void add(FlowId flow, int64_t us, size_t count) {
    for (size_t i = 0; i < count; ++i)
      (flow == kTimers ? queue_.tasks : queue_.commands).push({flow, us * 1000});
  }
  void run_ms(int64_t ms) {
    used_ms_.clear();
    for (DurationNs left_ns = ms * kNsPerMs; left_ns > 0;) {
      auto batch = queue_.take_batch(kBatchCallsMax, [](const Work&) { return Pick::take; });
      ASSERT_FALSE(batch.empty());
      DurationNs elapsed_ns = 0;
      size_t ran = 0;
      for (; ran < batch.size() && elapsed_ns < kBatchSliceNs; ++ran) {
        elapsed_ns += batch[ran].takes_ns;
        used_ms_[batch[ran].flow] += static_cast<double>(batch[ran].takes_ns) / kNsPerMs;
      }
      queue_.charge(std::span(batch).first(ran), elapsed_ns);
      for (; batch.size() > ran; batch.pop_back()) queue_.put_back(Work(batch.back()));
      left_ns -= elapsed_ns;
    }
  }

  CommandQueue<Work> queue_;
  std::map<FlowId, double> used_ms_;
};

TEST_F(CommandQueueTest, QuickTimersGetHalfOfTheTimeAmongManySlowClients) {
  add(kTimers, 100, 40'000);
  for (FlowId flow = 1; flow <= 32; ++flow) add(flow, 2000, 100);
  run_ms(6400);
  EXPECT_NEAR(used_ms_[kTimers], 3200, 40);
  for (FlowId flow = 1; flow <= 32; ++flow) EXPECT_NEAR(used_ms_[flow], 100, 10);
}

TEST_F(CommandQueueTest, IdleTimersSaveLittleTime) {
  add(1, 10'000, 2000);
  run_ms(10'000);
  add(kTimers, 10'000, 2000);
  run_ms(1000);
  EXPECT_NEAR(used_ms_[kTimers], 500, 50);
}

TEST_F(CommandQueueTest, IdleClientsSaveLittleTime) {
  add(kTimers, 10'000, 2000);
  run_ms(10'000);
  add(1, 10'000, 2000);
  run_ms(1000);
  EXPECT_NEAR(used_ms_[kTimers], 500, 50);
}

TEST_F(CommandQueueTest, TimersDoNotPassACommandThatWaitsForTheLogToDrain) {
  add(kTimers, 10'000, 100);
  run_ms(20);
  add(1, 1, 1);
  const auto choose = [](const Work& work) { return work.is_task() ? Pick::take : Pick::stop; };
  EXPECT_TRUE(queue_.take_batch(kBatchCallsMax, choose).empty());
}

}  // namespace raftcs::tables::TEST_FILE
