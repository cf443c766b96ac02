// worker_test.cpp: jobs that are posted without a wake-up still run, whenever they arrive.
#include "server/lanes/worker.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <future>

#include "base/prng.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

using Done = std::promise<void>;

// The pauses are both shorter and longer than the thread's sleep (kQuietMs).
TEST(Worker, ADeferredJobAlwaysRuns) {
  const auto run = [](std::vector<Done>* jobs) {
    for (Done& job : *jobs) job.set_value();
    jobs->clear();
  };
  Worker<Done> worker("test", 500, false, run, [] { return false; });
  Prng random(1);
  for (int n = 0; n < 100; ++n) {
    std::this_thread::sleep_for(std::chrono::microseconds(random.below(6'000)));
    std::vector<Done> jobs(1);
    const std::future<void> done = jobs[0].get_future();
    worker.post(std::move(jobs), true);
    ASSERT_EQ(done.wait_for(std::chrono::seconds(20)), std::future_status::ready) << n;
  }
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
