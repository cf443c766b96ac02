// cpu_limit.cpp: see cpu_limit.hpp.
#include "sys/cpu_limit.hpp"

#include <sched.h>

#include <algorithm>
#include <array>
#include <vector>

#include "sys/cgroups.hpp"
#include "sys/kernel_file.hpp"

namespace raftcs::sys {
namespace {

uint64_t cores_in_affinity() {
  // The call fails if the mask is smaller than the kernel's, which has at most 8,192 bits.
  std::array<cpu_set_t, 8192 / CPU_SETSIZE> mask{};
  if (::sched_getaffinity(0, sizeof mask, mask.data()) != 0) return 1;
  return static_cast<uint64_t>(CPU_COUNT_S(sizeof mask, mask.data()));
}

// Returns "QUOTA PERIOD", as cpu.max has it. Without a limit, QUOTA is "max", -1 or missing.
std::optional<std::string> read_cpu_quota(const Cgroup& group) {
  if (group.is_version_2) return read_kernel_file(group.directory + "/cpu.max");
  const auto quota = read_kernel_file(group.directory + "/cpu.cfs_quota_us");
  const auto period = read_kernel_file(group.directory + "/cpu.cfs_period_us");
  if (!quota || !period) return std::nullopt;
  return *quota + " " + *period;
}

uint64_t cores_of_quota(std::string_view text) {
  const std::vector<std::string_view> fields = split_at(text, ' ');
  if (fields.size() != 2) return kNoCpuQuota;
  const std::optional<uint64_t> quota_us = leading_number(fields[0]);
  const uint64_t period_us = leading_number(fields[1]).value_or(0);
  return quota_us && period_us != 0 ? *quota_us / period_us : kNoCpuQuota;
}

}  // namespace

std::optional<uint64_t> cgroup_quota_cores(const std::string& root) {
  const std::optional<std::vector<Cgroup>> groups = own_cgroups("cpu", root);
  if (!groups) return std::nullopt;
  uint64_t lowest = kNoCpuQuota;
  for (const Cgroup& group : *groups) {
    const std::optional<std::string> quota = read_cpu_quota(group);
    if (!quota) return std::nullopt;
    lowest = std::min(lowest, cores_of_quota(*quota));
  }
  return lowest;
}

uint64_t usable_cores(const std::string& root) {
  return std::max<uint64_t>(1, std::min(cores_in_affinity(), cgroup_quota_cores(root).value_or(1)));
}

}  // namespace raftcs::sys
