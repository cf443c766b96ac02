// worker_test.cpp: a lane's thread runs all that is posted, also what it is not woken for.
#include "server/lanes/worker.hpp"

#include <gtest/gtest.h>

#include <numeric>

namespace raftcs::server::TEST_FILE {
namespace {

// Jobs come while it works, while it looks again by itself, and when it has gone to sleep for good.
TEST(Worker, RunsInOrderWhatNobodyAwaits) {
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<int> done;
  const auto run = [&](std::vector<int>* jobs) {
    const std::lock_guard lock(mutex);
    done.insert(done.end(), jobs->begin(), jobs->end());
    jobs->clear();
    changed.notify_one();
  };
  Worker<int> worker("rcs-test", 100, false, run, [] { return false; });
  std::vector<int> all(60);
  std::iota(all.begin(), all.end(), 1);
  for (const int job : all) {
    std::this_thread::sleep_for(std::chrono::microseconds(job % 12 * 500));
    worker.post({job}, false);
    if (job % 5 == 0) worker.hurry();
    std::unique_lock lock(mutex);
    ASSERT_TRUE(changed.wait_for(lock, std::chrono::seconds(60),
                                 [&] { return !done.empty() && done.back() == job; }));
  }
  worker.stop();
  EXPECT_EQ(done, all);
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
