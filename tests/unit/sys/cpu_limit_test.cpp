// The usable cores, from the affinity and from copies of the kernel's files.
#include "sys/cpu_limit.hpp"

#include <gtest/gtest.h>
#include <sched.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

#include "tests/support/descriptors.hpp"

namespace raftcs::sys::TEST_FILE {
namespace {

class CpuLimit : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  void put(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text << "\n";
  }
  std::optional<uint64_t> quota() const { return cgroup_quota_cores(root_); }

  std::string root_ = ::testing::TempDir() + "raftcs-cgroup-XXXXXX";
};

TEST_F(CpuLimit, Version2IsTheLowestQuotaOfAllAncestors) {
  EXPECT_EQ(quota(), kNoCpuQuota);
  put("/proc/self/cgroup", "0::/slice/unit");
  put("/proc/self/mountinfo", "30 1 0:26 / /cg rw - cgroup2 cgroup2 rw");
  put("/cg/slice/unit/cpu.max", "max 100000");
  put("/cg/slice/other/cpu.max", "100000 100000");
  EXPECT_EQ(quota(), kNoCpuQuota);
  put("/cg/slice/unit/cpu.max", "400000 50000");
  EXPECT_EQ(quota(), 8u);
  put("/cg/slice/cpu.max", "390000 100000");
  EXPECT_EQ(quota(), 3u);
  put("/cg/cpu.max", "100000 0");
  EXPECT_EQ(quota(), 3u);
  put("/cg/cpu.max", "50000 100000");
  EXPECT_EQ(quota(), 0u);
  EXPECT_EQ(usable_cores(root_), 1u);
}

TEST_F(CpuLimit, Version1ReadsOnlyTheCpuController) {
  put("/proc/self/cgroup", "5:cpuset:/\n4:cpu,cpuacct:/docker/abc");
  put("/proc/self/mountinfo",
      "37 36 0:33 / /cpuset rw - cgroup cgroup rw,cpuset\n"
      "38 36 0:36 /docker/abc /cpu rw - cgroup cgroup rw,cpu,cpuacct");
  for (const std::string directory : {"/cpuset", "/cpu"}) {
    put(directory + "/cpu.cfs_period_us", "100000");
    put(directory + "/cpu.cfs_quota_us", "100000");
  }
  put("/cpu/cpu.cfs_quota_us", "-1");
  EXPECT_EQ(quota(), kNoCpuQuota);
  put("/cpu/cpu.cfs_quota_us", "600000");
  EXPECT_EQ(quota(), 6u);
}

TEST_F(CpuLimit, WithoutAQuotaTheAffinityCounts) {
  std::thread([this] {
    cpu_set_t cores;
    ASSERT_EQ(::sched_getaffinity(0, sizeof cores, &cores), 0);
    EXPECT_EQ(usable_cores(root_), static_cast<uint64_t>(CPU_COUNT(&cores)));
    CPU_ZERO(&cores);
    CPU_SET(static_cast<size_t>(::sched_getcpu()), &cores);
    ASSERT_EQ(::sched_setaffinity(0, sizeof cores, &cores), 0);
    EXPECT_EQ(usable_cores(root_), 1u);
  }).join();
}

TEST_F(CpuLimit, ALackOfDescriptorsDoesNotPassForNoQuota) {
  const test::Descriptors none(0);
  EXPECT_EQ(quota(), std::nullopt);
  EXPECT_EQ(usable_cores(root_), 1u);
}

}  // namespace
}  // namespace raftcs::sys::TEST_FILE
