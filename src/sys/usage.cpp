// usage.cpp: see usage.hpp.
#include "sys/usage.hpp"

#include <dirent.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

namespace raftcs::sys {
namespace {

// Not every kernel has /proc/PID/task/TID/children, so this reads the parent of each process.
std::multimap<long, long> children_by_parent() {
  std::multimap<long, long> all;
  DIR* directory = ::opendir("/proc");
  if (directory == nullptr) return all;
  while (const dirent* entry = ::readdir(directory)) {
    const long pid = std::strtol(entry->d_name, nullptr, 10);
    if (pid <= 0) continue;
    std::string line;
    std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
    std::getline(file, line);
    std::istringstream fields(line.substr(line.rfind(')') + 1));  // after the program's name
    char state = 0;
    if (long parent = 0; fields >> state >> parent && state != 'Z') all.emplace(parent, pid);
  }
  ::closedir(directory);
  return all;
}

uint64_t unshared_resident_bytes(long pid) {
  uint64_t kib = 0;
  std::ifstream file("/proc/" + std::to_string(pid) + "/status");
  for (std::string line; std::getline(file, line);)
    if (line.starts_with("RssAnon:") || line.starts_with("RssFile:"))
      kib += std::strtoull(line.c_str() + line.find(':') + 1, nullptr, 10);
  return kib << 10;
}

}  // namespace

ChildUsage child_usage() {
  ChildUsage usage;
  std::multimap<long, long> children = children_by_parent();
  for (std::vector<long> parents{::getpid()}; !parents.empty();) {
    const long parent = parents.back();
    parents.pop_back();
    while (const auto child = children.extract(parent)) {
      parents.push_back(child.mapped());
      ++usage.processes;
      usage.resident_bytes += unshared_resident_bytes(child.mapped());
    }
  }
  return usage;
}

uint64_t allocated_bytes(const std::string& path) {
  constexpr uint64_t kStatBlockBytes = 512;
  uint64_t bytes = 0;
  std::set<ino_t> counted;
  for (std::vector<std::string> todo{path}; !todo.empty();) {
    const std::string next = std::move(todo.back());
    todo.pop_back();
    struct stat info{};
    if (::lstat(next.c_str(), &info) != 0 || !counted.insert(info.st_ino).second) continue;
    bytes += static_cast<uint64_t>(info.st_blocks) * kStatBlockBytes;
    const std::unique_ptr<DIR, int (*)(DIR*)> directory(
        S_ISDIR(info.st_mode) ? ::opendir(next.c_str()) : nullptr, &::closedir);
    const std::string parent = next + "/";
    while (const dirent* entry = directory ? ::readdir(directory.get()) : nullptr)
      if (const std::string name = entry->d_name; name != "." && name != "..")
        todo.push_back(parent + name);
  }
  return bytes;
}

}  // namespace raftcs::sys
