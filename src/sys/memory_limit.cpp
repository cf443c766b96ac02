// memory_limit.cpp: see memory_limit.hpp. proc(5) and cgroups(7) describe the files.
#include "sys/memory_limit.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <vector>

#include "sys/cgroups.hpp"
#include "sys/kernel_file.hpp"

namespace raftcs::sys {
namespace {

std::optional<uint64_t> limit_of_group(const std::string& directory, bool is_version_2) {
  struct Source {
    bool is_version_2;
    const char* file;
    std::string_view label;
  };
  // Beyond memory.high a process without swap nearly stops. The figure in memory.stat includes
  // the ancestors that a container cannot see.
  static constexpr Source kSources[] = {{true, "/memory.max", ""},
                                        {true, "/memory.high", ""},
                                        {false, "/memory.limit_in_bytes", ""},
                                        {false, "/memory.stat", "hierarchical_memory_limit "}};
  uint64_t lowest = kNoMemoryLimit;
  for (const Source& source : kSources) {
    if (source.is_version_2 != is_version_2) continue;
    const std::optional<std::string> text = read_kernel_file(directory + source.file);
    if (!text) return std::nullopt;
    const size_t at = text->find(source.label);
    if (at == std::string::npos) continue;
    const std::optional<uint64_t> bytes = leading_number(text->substr(at + source.label.size()));
    lowest = std::min(lowest, bytes.value_or(kNoMemoryLimit));
  }
  return lowest;
}

uint64_t soft_limit(int resource) {
  rlimit limit{};
  if (::getrlimit(resource, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return kNoMemoryLimit;
  return limit.rlim_cur;
}

// Thread stacks and allocator arenas take far more address space than memory. A memory file is
// mapped in whole segments, so its first mapping counts as taken, in place of the last one's rest.
// A file whose name continues with a dash is temporary, and must not make the limit vary.
std::optional<uint64_t> address_space_for(std::string_view memfd_name) {
  uint64_t left = soft_limit(RLIMIT_AS);
  if (left == kNoMemoryLimit) return left;
  const std::optional<std::string> maps = read_kernel_file("/proc/self/maps");
  if (!maps) return std::nullopt;
  const std::string path = "/memfd:" + std::string(memfd_name);
  for (const std::string_view line : split_at(*maps, '\n')) {
    const std::vector<std::string_view> fields = split_at(line, ' ');
    if (fields.size() < 3) continue;
    const uint64_t offset = leading_number(fields[2], 16).value_or(0);
    const bool is_data = line.find(offset != 0 ? path : path + "-") != std::string_view::npos;
    if (is_data && !memfd_name.empty()) continue;
    const uint64_t begin = leading_number(line, 16).value_or(0);
    const uint64_t end = leading_number(line.substr(line.find('-') + 1), 16).value_or(begin);
    left -= std::min(left, end - begin);
  }
  return left;
}

uint64_t machine_memory_bytes() {
  const long pages = ::sysconf(_SC_PHYS_PAGES);
  if (pages <= 0) return kNoMemoryLimit;
  return static_cast<uint64_t>(pages) * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
}

struct CgroupLimit {
  std::string directory{};
  bool is_version_2 = false;
  uint64_t bytes = kNoMemoryLimit;
};

std::optional<std::vector<CgroupLimit>> cgroup_limits(const std::string& root) {
  const std::optional<std::vector<Cgroup>> groups = own_cgroups("memory", root);
  if (!groups) return std::nullopt;
  std::vector<CgroupLimit> limits;
  for (const Cgroup& group : *groups) {
    const std::optional<uint64_t> limit = limit_of_group(group.directory, group.is_version_2);
    if (!limit) return std::nullopt;
    limits.push_back(
        {.directory = group.directory, .is_version_2 = group.is_version_2, .bytes = *limit});
  }
  return limits;
}

// Reads a line such as "anon 4096" or "Shmem:   4 kB". Returns 0 if there is none.
uint64_t labelled_bytes(std::string_view text, std::string_view label) {
  for (std::string_view line : split_at(text, '\n')) {
    if (!line.starts_with(label)) continue;
    line.remove_prefix(std::min(line.find_first_not_of(" \t", label.size()), line.size()));
    return leading_number(line).value_or(0) * (line.ends_with(" kB") ? 1024 : 1);
  }
  return 0;
}

std::optional<uint64_t> bytes_used_by(const CgroupLimit& group) {
  const std::optional<std::string> stat = read_kernel_file(group.directory + "/memory.stat");
  if (!stat) return std::nullopt;
  if (group.is_version_2) return labelled_bytes(*stat, "anon ") + labelled_bytes(*stat, "shmem ");
  return labelled_bytes(*stat, "total_rss ") + labelled_bytes(*stat, "total_shmem ");
}

// Empty if it cannot be determined at the moment.
std::vector<MemoryUsage> usage_of_each_limit(const std::string& root) {
  const std::optional<std::string> machine = read_kernel_file(root + "/proc/meminfo");
  const std::optional<std::string> process = read_kernel_file(root + "/proc/self/status");
  const std::optional<std::vector<CgroupLimit>> groups = cgroup_limits(root);
  if (!machine || !process || !groups) return {};
  std::vector<MemoryUsage> all{
      {.used_bytes = labelled_bytes(*machine, "AnonPages:") + labelled_bytes(*machine, "Shmem:"),
       .limit_bytes = labelled_bytes(*machine, "MemTotal:"),
       .source = "the machine",
       .counts_children = true},
      {.used_bytes = labelled_bytes(*process, "VmSize:"),
       .limit_bytes = soft_limit(RLIMIT_AS),
       .source = "ulimit -v"},
      {.used_bytes = labelled_bytes(*process, "VmData:"),
       .limit_bytes = soft_limit(RLIMIT_DATA),
       .source = "ulimit -d"}};
  for (const CgroupLimit& group : *groups) {
    if (group.bytes >= machine_memory_bytes()) continue;
    const std::optional<uint64_t> used = bytes_used_by(group);
    if (!used) return {};
    all.push_back({.used_bytes = *used,
                   .limit_bytes = group.bytes,
                   .source = "the cgroup",
                   .counts_children = true,
                   .is_cgroup = true});
  }
  std::erase_if(all, [](const MemoryUsage& each) {
    return each.limit_bytes == 0 || each.limit_bytes == kNoMemoryLimit;
  });
  return all;
}

}  // namespace

std::optional<uint64_t> cgroup_memory_limit_bytes(const std::string& root) {
  const std::optional<std::vector<CgroupLimit>> groups = cgroup_limits(root);
  if (!groups) return std::nullopt;
  uint64_t lowest = kNoMemoryLimit;
  for (const CgroupLimit& group : *groups) lowest = std::min(lowest, group.bytes);
  return lowest;
}

std::optional<MemoryUsage> memory_usage(const std::string& root) {
  const std::vector<MemoryUsage> all = usage_of_each_limit(root);
  if (all.empty()) return std::nullopt;
  return std::ranges::max(all, {}, &MemoryUsage::share);
}

std::optional<MemoryUsage> resident_usage(const std::string& root) {
  std::vector<MemoryUsage> all = usage_of_each_limit(root);
  std::erase_if(all, [](const MemoryUsage& each) { return !each.counts_children; });
  if (all.empty()) return std::nullopt;
  return std::ranges::min(all, {}, &MemoryUsage::free_bytes);
}

std::optional<uint64_t> free_address_space_bytes() { return address_space_for({}); }

std::optional<uint64_t> memory_limit_bytes(std::string_view memfd_name) {
  const std::optional<uint64_t> cgroup = cgroup_memory_limit_bytes();
  const std::optional<uint64_t> address_space = address_space_for(memfd_name);
  if (!cgroup || !address_space) return std::nullopt;
  return std::min({machine_memory_bytes(), *cgroup, *address_space, soft_limit(RLIMIT_DATA),
                   soft_limit(RLIMIT_FSIZE)});
}

}  // namespace raftcs::sys
