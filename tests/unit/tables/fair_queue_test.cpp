// fair_queue_test.cpp: the shares of time that flows get from one worker.
#include "tables/scheduler/fair_queue.hpp"

#include <gtest/gtest.h>

#include <map>
#include <random>

namespace raftcs::tables::TEST_FILE {

struct Job {
  FlowId flow = 0;
  DurationNs takes_ns = 0;
  uint64_t number = 0;
  static size_t payload_bytes() { return 0; }
};

class FairQueueTest : public testing::Test {
 protected:
  void add(FlowId flow, int64_t ms, size_t count) {
    for (size_t i = 0; i < count; ++i) queue_.push({flow, ms * kNsPerMs, added_[flow]++});
  }
  void run_batch() {
    std::vector<Job> batch =
        queue_.take_batch(kBatchCallsMax, [](const Job&) { return Pick::take; });
    ASSERT_FALSE(batch.empty());
    DurationNs elapsed_ns = 0;
    size_t ran = 0;
    for (; ran < batch.size() && elapsed_ns < kBatchSliceNs; ++ran) {
      const Job& job = batch[ran];
      EXPECT_EQ(job.number, done_[job.flow]++);
      elapsed_ns += job.takes_ns;
      used_ns_[job.flow] += job.takes_ns;
    }
    queue_.charge(std::span(batch).first(ran), elapsed_ns);
    for (; batch.size() > ran; batch.pop_back()) queue_.put_back(Job(batch.back()));
  }

  FairQueue<Job> queue_;
  std::map<FlowId, uint64_t> added_, done_;
  std::map<FlowId, DurationNs> used_ns_;
};

TEST_F(FairQueueTest, BusyFlowsWithUnequalCallsGetEqualTime) {
  std::mt19937 random(1);
  add(0, 1, 20'000);
  for (FlowId flow = 1; flow < 6; ++flow) add(flow, 25 + static_cast<int>(random() % 140), 1000);
  for (int i = 0; i < 900; ++i) run_batch();
  for (const auto& [flow, ns] : used_ns_) EXPECT_LT(std::abs(ns - used_ns_[0]), kNsPerSecond / 2);
}

TEST_F(FairQueueTest, AQuickCallRarelyWaitsForAnotherSlowOne) {
  for (FlowId flow = 1; flow <= 8; ++flow) add(flow, 300, 100);
  for (int i = 0; i < 16; ++i) run_batch();
  int batches = 0;
  for (int i = 0; i < 100; ++i) {
    run_batch();
    for (add(9, 1, 1); queue_.size(9) > 0 && batches < 500; ++batches) run_batch();
  }
  EXPECT_LE(batches, 150);
}

TEST_F(FairQueueTest, OneSlowCallDoesNotBlockItsFlowAmongManyBusyOnes) {
  add(0, 1000, 1);
  add(0, 1, 1);
  for (FlowId flow = 1; flow <= 50; ++flow) add(flow, 8, 1000);
  while (queue_.size(0) > 0) run_batch();
  EXPECT_LT(50 * used_ns_[1], 6 * kNsPerSecond);
}

TEST_F(FairQueueTest, NewFlowsDoNotStarveASlowOne) {
  add(0, 300, 1000);
  FlowId next = 1;
  for (int i = 0; i < 1000; ++i) {
    while (queue_.size() - queue_.size(0) < 3) add(next++, 300, 1);
    run_batch();
  }
  EXPECT_GE(done_[0], 200u);
}

TEST_F(FairQueueTest, AnIdleFlowSavesNoTime) {
  add(1, 100, 1);
  add(2, 100, 1000);
  for (int i = 0; i < 500; ++i) run_batch();
  add(1, 100, 1000);
  for (int i = 0; i < 20; ++i) run_batch();
  EXPECT_LE(done_[1], 12u);
}

}  // namespace raftcs::tables::TEST_FILE
