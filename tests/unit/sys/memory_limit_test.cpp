// The memory limit of cgroups, from copies of the kernel's files.
#include "sys/memory_limit.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace raftcs::sys::TEST_FILE {
namespace {

class CgroupLimit : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  void put(const std::string& path, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(root_ + path).parent_path());
    std::ofstream(root_ + path) << text << "\n";
  }
  std::optional<uint64_t> limit() const { return cgroup_memory_limit_bytes(root_); }

  std::string root_ = ::testing::TempDir() + "raftcs-cgroup-XXXXXX";
};

TEST_F(CgroupLimit, IsAbsentWithoutProc) { EXPECT_EQ(limit(), kNoMemoryLimit); }

TEST_F(CgroupLimit, Version2IsTheLowestOfAllAncestors) {
  put("/proc/self/cgroup", "0::/slice/unit:1");
  put("/proc/self/mountinfo", "30 1 0:26 / /c\\040g rw shared:4 - cgroup2 cgroup2 rw");
  put("/c g/slice/unit:1/memory.max", "max");
  put("/c g/slice/other/memory.max", "1");
  EXPECT_EQ(limit(), kNoMemoryLimit);
  put("/c g/memory.max", "9000");
  EXPECT_EQ(limit(), 9000u);
  put("/c g/slice/memory.max", "8000");
  EXPECT_EQ(limit(), 8000u);
  put("/c g/slice/unit:1/memory.high", "7000");
  EXPECT_EQ(limit(), 7000u);
  put("/proc/self/cgroup", "0::/");  // in a cgroup namespace
  EXPECT_EQ(limit(), 9000u);
}

TEST_F(CgroupLimit, Version1InAContainerIncludesHiddenAncestors) {
  put("/proc/self/cgroup", "5:cpu:/elsewhere\n4:blkio,memory:/docker/abc\n0::/");
  put("/proc/self/mountinfo",
      "37 36 0:33 / /cpu rw - cgroup cgroup rw,cpu\n"
      "38 36 0:36 /docker/ab /other rw - cgroup cgroup rw,blkio,memory\n"
      "40 36 0:36 /docker/abc /memory rw - cgroup cgroup rw,blkio,memory\n"
      "46 36 0:42 / /unified rw - cgroup2 cgroup2 rw");
  put("/cpu/memory.limit_in_bytes", "1");
  put("/other/memory.limit_in_bytes", "2");
  put("/memory/memory.limit_in_bytes", "9000");
  EXPECT_EQ(limit(), 9000u);
  put("/memory/memory.stat", "cache 3\nhierarchical_memory_limit 5000\ntotal_rss 4");
  EXPECT_EQ(limit(), 5000u);
}

TEST_F(CgroupLimit, UsageIsThatOfTheFullestLimitWithoutThePageCache) {
  const auto usage = [&] {
    const MemoryUsage found = memory_usage(root_).value_or(MemoryUsage{});
    return std::to_string(found.used_bytes) + "/" + std::to_string(found.limit_bytes);
  };
  put("/proc/meminfo", "MemTotal:  100 kB\nCached:  80 kB\nAnonPages:  9 kB\nShmem:  1 kB");
  EXPECT_EQ(usage(), "10240/102400");
  put("/proc/self/cgroup", "4:memory:/\n0::/unit");
  put("/proc/self/mountinfo",
      "30 1 0:26 / /two rw - cgroup2 cgroup2 rw\n"
      "31 1 0:27 / /one rw - cgroup cgroup rw,memory");
  put("/two/unit/memory.max", "1000");
  put("/two/unit/memory.stat", "active_anon 1\nanon 300\nfile 700\nshmem 200");
  EXPECT_EQ(usage(), "500/1000");
  put("/two/memory.max", "2000");
  put("/two/memory.stat", "anon 1500");
  EXPECT_EQ(usage(), "1500/2000");
  put("/one/memory.limit_in_bytes", "100");
  put("/one/memory.stat", "total_rss_huge 1\ntotal_rss 90\ntotal_shmem 5");
  EXPECT_EQ(usage(), "95/100");
}

TEST_F(CgroupLimit, ResidentUsageIsThatOfTheLimitWithTheFewestFreeBytes) {
  put("/proc/meminfo", "MemTotal:  100 kB\nAnonPages:  90 kB");
  EXPECT_EQ(resident_usage(root_).value_or(MemoryUsage{}).free_bytes(), 10240u);
  put("/proc/self/cgroup", "0::/unit");
  put("/proc/self/mountinfo", "30 1 0:26 / /two rw - cgroup2 cgroup2 rw");
  put("/two/unit/memory.max", "1000");
  put("/two/unit/memory.stat", "anon 300\nshmem 200");
  EXPECT_EQ(resident_usage(root_).value_or(MemoryUsage{}).free_bytes(), 500u);
  put("/two/unit/memory.stat", "anon 1001");
  EXPECT_EQ(resident_usage(root_).value_or(MemoryUsage{}).free_bytes(), 0u);
}

}  // namespace
}  // namespace raftcs::sys::TEST_FILE
