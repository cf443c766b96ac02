// process_tree.cpp: see process_tree.hpp.
#include "sys/process_tree.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

namespace raftcs::sys {

ProcessTree inspect_process_tree(pid_t root) {
  namespace fs = std::filesystem;
  ProcessTree tree;
  std::error_code error;
  if (fs::read_symlink("/proc/self", error) != std::to_string(::getpid())) return tree;
  for (std::vector<pid_t> left{root}; !left.empty();) {
    const fs::path folder = "/proc/" + std::to_string(left.back());
    left.pop_back();
    uint64_t kib = 0;
    std::ifstream status(folder / "status");
    for (std::string line; std::getline(status, line);) {
      if (line.starts_with("State:\tT")) tree.is_stopped = true;
      if (line.starts_with("TracerPid:") && !line.ends_with("\t0")) tree.is_traced = true;
      if (line.starts_with("RssAnon:") || line.starts_with("VmSwap:"))
        kib += std::strtoull(&line[line.find(':') + 1], nullptr, 10);
    }
    tree.memory_bytes = std::max(tree.memory_bytes, kib << 10);
    for (fs::directory_iterator task(folder / "task", error), end; task != end;
         task.increment(error)) {
      std::ifstream children(task->path() / "children");
      for (pid_t child = 0; children >> child;) left.push_back(child);
    }
    if (!left.empty()) tree.has_descendants = true;
  }
  return tree;
}

}  // namespace raftcs::sys
