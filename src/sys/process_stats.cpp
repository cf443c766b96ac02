// process_stats.cpp: see process_stats.hpp.
#include "sys/process_stats.hpp"

#include <dirent.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdio>
#include <fstream>
#include <sstream>
#include <string>

#include "sys/clock.hpp"

namespace raftcs::sys {
namespace {

uint64_t count_descriptors() {
  DIR* directory = ::opendir("/proc/self/fd");
  if (directory == nullptr) return 0;
  uint64_t count = 0;
  while (const dirent* entry = ::readdir(directory))
    if (entry->d_name[0] != '.') ++count;
  ::closedir(directory);
  return count - 1;  // excludes the descriptor of `directory`
}

double seconds_of(const timeval& t) {
  return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
}

// proc(5): starttime is the 22nd field, in clock ticks since boot. It follows the program's name,
// which may contain spaces and parentheses.
double start_time() {
  std::string stat, word, uptime;
  std::ifstream stat_file("/proc/self/stat");
  std::getline(stat_file, stat);
  std::ifstream("/proc/uptime") >> uptime;
  const size_t name_end = stat.rfind(')');
  const long ticks = ::sysconf(_SC_CLK_TCK);
  if (name_end == std::string::npos || uptime.empty() || ticks <= 0) return 0;
  std::istringstream fields(stat.substr(name_end + 1));
  constexpr int kFirstField = 3, kStartTime = 22;
  for (int i = kFirstField; i <= kStartTime; ++i) fields >> word;
  const double age = std::strtod(uptime.c_str(), nullptr) -
                     std::strtod(word.c_str(), nullptr) / static_cast<double>(ticks);
  return static_cast<double>(wall_now_ns()) / static_cast<double>(kNsPerSecond) - age;
}

}  // namespace

ProcessStats process_stats() {
  static const double started = start_time();  // computed once: the wall clock may be set
  ProcessStats stats;
  stats.start_time_seconds = started;
  rusage usage{};
  if (::getrusage(RUSAGE_SELF, &usage) == 0)
    stats.cpu_seconds = seconds_of(usage.ru_utime) + seconds_of(usage.ru_stime);
  uint64_t all_pages = 0, resident_pages = 0;
  if (std::ifstream("/proc/self/statm") >> all_pages >> resident_pages) {
    const auto page = static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
    stats.virtual_bytes = all_pages * page;
    stats.resident_bytes = resident_pages * page;
  }
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) == 0) stats.descriptors_max = limit.rlim_cur;
  stats.open_descriptors = count_descriptors();
  return stats;
}

}  // namespace raftcs::sys
