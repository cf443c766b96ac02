// query_scheduler_test.cpp: when query workers start and stop, and which queries they get.
#include "tables/scheduler/query_scheduler.hpp"

#include <gtest/gtest.h>

#include <map>
#include <set>

namespace raftcs::tables::TEST_FILE {

struct UnusedCode : Code {
  Result<std::unique_ptr<Worker>> start_worker() override { return {RAFTCS_ERR_INTERNAL, ""}; }
};

// A query whose payload is "slow" runs until `is_open_`. All others take no time.
class QuerySchedulerTest : public testing::Test {
 protected:
  void add(QueryId id, FlowId flow, const std::string& payload) {
    scheduler_.add(id, flow, {.session = SessionNum(id), .payload = Bytes::copy(payload)});
  }

  void run_ms(int ms) {
    for (const Mono end = now_ + ms * kNsPerMs; now_ < end; now_ = now_ + 10 * kNsPerMs) {
      QueryScheduler::Effects effects = scheduler_.step({now_, code_, tables_, {}, {}});
      EXPECT_GT(scheduler_.next(), now_);
      late_ += effects.late.size();
      dropped_ += effects.dropped.size();
      for (const BatchJob& job : effects.jobs) EXPECT_TRUE(jobs_.emplace(job.worker, job).second);
      for (const WorkerId worker : effects.probes)
        scheduler_.probed(worker, first_slow(jobs_.at(worker)), now_);
      std::erase_if(jobs_, [this](const auto& each) { return finish(each.second); });
    }
  }

  static std::optional<size_t> first_slow(const BatchJob& job) {
    for (size_t i = 0; i < job.batch.calls.size(); ++i)
      if (job.batch.calls[i].payload.view() == "slow") return i;
    return std::nullopt;
  }

  bool finish(const BatchJob& job) {
    const std::optional<size_t> slow = first_slow(job);
    if (slow && !is_open_) return false;
    BatchResult result;
    for (size_t i = 0; i < (slow ? *slow + 1 : job.batch.calls.size()); ++i)
      result.results.push_back({.reply = Bytes::copy(to_string(job.batch.calls[i].session))});
    if (job.code == nullptr)
      started_.erase(job.worker);
    else if (can_start_ || started_.contains(job.worker))
      started_.insert(job.worker);
    else
      result = {.loss = BatchResult::Loss::no_start, .reason = "no memory"};
    for (const auto& answer : scheduler_.job_done(job.worker, std::move(result), now_)) {
      EXPECT_EQ(answer.result.reply.str(), std::to_string(answer.id));
      EXPECT_TRUE(answered_.insert(answer.id).second);
    }
    return true;
  }

  bool is_open_ = false, can_start_ = true, has_callers_ = true;
  std::shared_ptr<Code> code_ = std::make_shared<UnusedCode>();
  Pinned tables_ = store::Store::create().value()->pin();
  QueryScheduler scheduler_{{}, 4, [this](QueryId) { return has_callers_; }};
  Mono now_;
  std::map<WorkerId, BatchJob> jobs_;
  std::set<WorkerId> started_;
  std::set<QueryId> answered_;
  size_t dropped_ = 0, late_ = 0;
};

TEST_F(QuerySchedulerTest, TheRestOfASlowCallsBatchRunsOnAWorkerThatLaterStops) {
  add(1, 1, "quick");
  add(2, 1, "slow");
  add(3, 1, "quick");
  run_ms(100);
  EXPECT_EQ(answered_, (std::set<QueryId>{1, 3}));
  EXPECT_EQ(started_.size(), 2u);
  is_open_ = true;
  run_ms(61'000);
  EXPECT_EQ(answered_.size(), 3u);
  EXPECT_EQ(started_.size(), 1u);
}

TEST_F(QuerySchedulerTest, OneFlowLeavesAWorkerForOthersAndItsQueriesEndWithIt) {
  for (QueryId id = 1; id <= 64; ++id) add(id, 1, "slow");
  run_ms(70'000);
  EXPECT_EQ(jobs_.size(), 3u);
  add(100, 2, "quick");
  run_ms(30);
  EXPECT_EQ(answered_, std::set<QueryId>{100});
  has_callers_ = false;
  is_open_ = true;
  run_ms(100);
  EXPECT_EQ(dropped_, 61u);
}

TEST_F(QuerySchedulerTest, AProbeDoesNotMakeSlowQueriesLookQuick) {
  for (QueryId id = 1; id <= 2; ++id) {
    add(id, 1, "slow");
    run_ms(1000);
    is_open_ = true;
    run_ms(10);
    is_open_ = false;
  }
  add(3, 1, "slow");
  run_ms(100);
  for (QueryId id = 4; id <= 5; ++id)
    scheduler_.add(id, 1, {.payload = Bytes::copy("slow")}, {.at = now_ + 900 * kNsPerMs});
  run_ms(100);
  EXPECT_EQ(late_, 2u);
}

TEST_F(QuerySchedulerTest, CodeWithoutConcurrentQueriesHasOneWorker) {
  code_->allows_concurrent_queries = false;
  for (QueryId id = 1; id <= 8; ++id) add(id, id, "slow");
  run_ms(1000);
  EXPECT_EQ(started_.size(), 1u);
}

TEST_F(QuerySchedulerTest, AFurtherWorkerThatDoesNotStartFailsNoQuery) {
  add(1, 1, "slow");
  run_ms(100);
  can_start_ = false;
  add(2, 2, "quick");
  run_ms(3000);
  EXPECT_TRUE(answered_.empty());
  can_start_ = true;
  run_ms(3000);
  EXPECT_EQ(answered_, std::set<QueryId>{2});
}

// Each client repeats a query that takes a fixed time. A worker needs 200 ms to start.
class QueryLoadTest : public testing::Test {
 protected:
  void add_clients(size_t count, int64_t us) {
    for (size_t i = 0; i < count; ++i) {
      ready_.push_back(costs_ns_.size());
      costs_ns_.push_back(us * 1000);
    }
  }

  // Afterwards `answers_` has those of the last second.
  void run_seconds(int seconds) {
    for (; seconds > 0; --seconds) {
      answers_.assign(costs_ns_.size(), 0);
      for (const Mono end = now_ + kNsPerSecond; now_ < end; now_ = now_ + kNsPerMs / 4) step();
    }
  }

  void step() {
    for (const QueryId id : std::exchange(ready_, {}))
      scheduler_.add(id, id, {.session = SessionNum(id)});
    for (auto& [worker, job] : jobs_) {
      if (job.ends_at > now_) continue;
      for (const auto& answer : scheduler_.job_done(worker, std::exchange(job, {}).result, now_)) {
        ++answers_[answer.id];
        ready_.push_back(answer.id);
      }
    }
    for (const BatchJob& job : scheduler_.step({now_, code_, tables_, {}, {}}).jobs) {
      DurationNs elapsed_ns = job.batch.calls.empty() ? 200 * kNsPerMs : 0;
      for (const Call& call : job.batch.calls) {
        if (elapsed_ns >= kBatchSliceNs) break;
        elapsed_ns += costs_ns_[call.session.value];
        jobs_[job.worker].result.results.emplace_back();
      }
      jobs_[job.worker].ends_at = now_ + elapsed_ns;
    }
  }

  struct Job {
    Mono ends_at = Mono::never();
    BatchResult result{};
  };
  std::shared_ptr<Code> code_ = std::make_shared<UnusedCode>();
  Pinned tables_ = store::Store::create().value()->pin();
  QueryScheduler scheduler_{{}, 4, [](QueryId) { return true; }};
  Mono now_;
  std::map<WorkerId, Job> jobs_;
  std::vector<DurationNs> costs_ns_;
  std::vector<QueryId> ready_;
  std::vector<int> answers_;
};

TEST_F(QueryLoadTest, ALongQueueUsesAllWorkers) {
  add_clients(16, 15'000);
  run_seconds(3);
  for (const int answers : answers_) EXPECT_GE(answers, 15);
}

TEST_F(QueryLoadTest, AQuickQueryDoesNotWaitForOneSlowClient) {
  add_clients(1, 50);
  add_clients(1, 13'000);
  run_seconds(2);
  EXPECT_GE(answers_[0], 1900);
  EXPECT_EQ(jobs_.size(), 2u);
}

TEST_F(QueryLoadTest, QuickQueriesDoNotWaitForManySlowClients) {
  add_clients(8, 50);
  add_clients(8, 13'000);
  run_seconds(3);
  for (size_t i = 0; i < answers_.size(); ++i) EXPECT_GE(answers_[i], i < 8 ? 1000 : 25) << i;
}

TEST_F(QueryLoadTest, AModerateQueryDoesNotWaitForVerySlowOnes) {
  add_clients(1, 5000);
  add_clients(1, 50);
  add_clients(3, 1'500'000);
  run_seconds(8);
  EXPECT_GE(answers_[0], 100);
}

TEST_F(QueryLoadTest, QuickQueriesNeedOneWorker) {
  add_clients(32, 20);
  run_seconds(2);
  EXPECT_EQ(jobs_.size(), 1u);
}

}  // namespace raftcs::tables::TEST_FILE
