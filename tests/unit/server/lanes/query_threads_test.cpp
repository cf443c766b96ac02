// Concurrent queries of a service: each is answered once, and none waits long for another.
#include "server/lanes/query_threads.hpp"

#include <gtest/gtest.h>

#include <map>

#include "rsm/services.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

// A stub that answers nothing. QueryThreads only asks it for the batch size.
struct Service final : rsm::Beside {
  explicit Service(size_t max) : most(max) {}
  Status query(const raftcs_query_t&, const raftcs_sink_t&, const rsm::Patience&) override {
    return Status::ok();
  }
  size_t together_max() const override { return most; }
  const size_t most;
};

struct Asking : testing::Test {
  std::mutex mutex;
  std::condition_variable changed;
  std::map<uint64_t, int> runs;  // by the number of a query
  bool is_blocked = false;       // query 0 blocks while this is set
  size_t largest = 0;

  std::vector<ReadBeside> queries(const std::shared_ptr<Service>& service, uint64_t from,
                                  uint64_t until) {
    std::vector<ReadBeside> all;
    for (uint64_t n = from; n < until; ++n) {
      ReadBeside one;
      one.item.correlation = n;
      one.run = {service, std::make_shared<rsm::Service>(), Bytes(), {}};
      all.push_back(std::move(one));
    }
    return all;
  }
  void run(std::vector<ReadBeside>&& jobs) {
    std::unique_lock lock(mutex);
    largest = std::max(largest, jobs.size());
    for (const ReadBeside& job : jobs) {
      const uint64_t number = job.item.correlation;
      if (number == 0) changed.wait(lock, [&] { return !is_blocked; });
      ++runs[number];
    }
    changed.notify_all();
  }
  void wait_for(size_t count) {
    std::unique_lock lock(mutex);
    EXPECT_TRUE(
        changed.wait_for(lock, std::chrono::seconds(30), [&] { return runs.size() >= count; }));
  }
  QueryThreads threads{4, [this](std::vector<ReadBeside>&& jobs, const std::atomic<bool>&) {
                         run(std::move(jobs));
                       }};
};

TEST_F(Asking, EachQueryIsAnsweredOnce) {
  const auto service = std::make_shared<Service>(32);
  for (uint64_t n = 1; n < 1000; n += 37) threads.post(queries(service, n, n + 37));
  threads.stop();
  EXPECT_EQ(runs.size(), 999u);
  for (const auto& [number, count] : runs) EXPECT_EQ(count, 1) << number;
  EXPECT_LE(largest, 32u);
}

// Another thread helps after kLateNs.
TEST_F(Asking, ASlowQueryDoesNotBlockOthers) {
  const auto service = std::make_shared<Service>(1);
  is_blocked = true;
  threads.post(queries(service, 0, 1));
  threads.post(queries(service, 1, 100));
  wait_for(99);
  {
    const std::lock_guard lock(mutex);
    EXPECT_EQ(runs.count(0), 0u);
    is_blocked = false;
  }
  changed.notify_all();
  wait_for(100);
}

TEST_F(Asking, AReturnedQueryIsRunAgain) {
  const auto service = std::make_shared<Service>(1);
  threads.post(queries(service, 1, 2));
  wait_for(1);
  threads.again(std::move(queries(service, 2, 3)[0]));
  wait_for(2);
  EXPECT_TRUE([&] {
    for (int n = 0; n < 30'000 && !threads.is_idle(); ++n)
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    return threads.is_idle();
  }());
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
