// memory_watch_test.cpp: a node whose cgroup a leaking table worker fills.
#include <nlohmann/json.hpp>

#include "tests/unit/server/tables/tool_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class LeakingWorker : public ::testing::Test {
 protected:
  static constexpr uint64_t kMebibyte = 1 << 20;

  void SetUp() override {
    cluster_.adjust_environment = [this](server::NodeEnvironment& environment) {
      environment.memory_usage = [this] { return std::optional(usage_); };
      environment.process_stats = [this] {
        sys::ProcessStats stats;
        stats.resident_bytes = node_bytes_;
        return stats;
      };
      environment.list_workers = [this] { return workers_; };
      environment.kill_worker = [this](int pid) {
        killed_.push_back(pid);
        usage_.used_bytes = 0;
      };
    };
    cluster_.kill(1);
    cluster_.start(1);
    create_table_service(cluster_, cluster_.wait_for_leader(), "t");
    const auto listed = nlohmann::json::parse(cluster_.admin(1, "services").json);
    ServiceNum service;
    for (const auto& each : listed)
      if (each.at("name") == "t") service = ServiceNum(each.at("number").get<uint64_t>());
    workers_ = {{.service = service, .pid = 11, .memory_bytes = 20 * kMebibyte},
                {.service = service, .pid = 12, .memory_bytes = 700 * kMebibyte}};
    use(940, 6 * kNsPerSecond);
  }
  void use(uint64_t mib, DurationNs for_ns) {
    usage_.used_bytes = mib * kMebibyte;
    cluster_.run(for_ns);
  }

  sys::MemoryUsage usage_{
      .limit_bytes = 1000 * kMebibyte, .counts_children = true, .is_cgroup = true};
  uint64_t node_bytes_ = 100 * kMebibyte;
  std::vector<server::WorkerProcess> workers_;
  std::vector<int> killed_;
  NodeHarness cluster_{1};
};

TEST_F(LeakingWorker, IsKilledSoonAfterTheCgroupIsNearlyFull) {  // kMemoryKillPercent
  EXPECT_TRUE(killed_.empty());
  use(960, 300 * kMs);
  EXPECT_EQ(killed_, std::vector{12});
  EXPECT_EQ(count_log_lines(cluster_, 1, "kills the largest worker of service 't'"), 1u);
}

TEST_F(LeakingWorker, IsSparedIfTheNodeIsLarger) {
  node_bytes_ = 800 * kMebibyte;
  use(990, kNsPerSecond);
  EXPECT_TRUE(killed_.empty());
}

TEST_F(LeakingWorker, IsLeftToTheKernelWithoutACgroup) {
  usage_.is_cgroup = false;
  use(990, kNsPerSecond);
  EXPECT_TRUE(killed_.empty());
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
