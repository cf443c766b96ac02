// refused_files.hpp: the files that did not load, and when each may be tried again.
//
// Threads: any, because a rescan and a service can load files concurrently.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "base/time.hpp"
#include "plugin/loader.hpp"

namespace raftcs::plugin {

class RefusedFiles {
 public:
  struct Refusal {
    FileMark mark{};
    Status why{};
    DurationNs pause_ns = 0;
    Mono again{};
  };

  Refusal last(const std::string& path) const {  // without one, the mark matches no file
    const std::lock_guard lock(mutex_);
    const auto found = by_path_.find(path);
    return found == by_path_.end() ? Refusal() : found->second;
  }
  void set(const std::string& path, Refusal refusal) {
    const std::lock_guard lock(mutex_);
    by_path_[path] = std::move(refusal);
  }
  void erase(const std::string& path) {
    const std::lock_guard lock(mutex_);
    by_path_.erase(path);
  }

 private:
  mutable std::mutex mutex_;
  std::map<std::string, Refusal> by_path_;
};

}  // namespace raftcs::plugin
