// worker_registry.hpp: the worker processes of this node's table services, for monitoring.
//
// Threads: any.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "server/core/table_jobs.hpp"
#include "sys/child_process.hpp"

namespace raftcs::server {

class WorkerRegistry {
 public:
  // remove() must precede the destruction of `process`.
  void add(const sys::ChildProcess* process, ServiceNum service) {
    const std::lock_guard lock(mutex_);
    workers_[process] = {.service = service, .pid = process->pid()};
  }
  void set_role(const sys::ChildProcess* process, tables::WorkerRole role) {
    const std::lock_guard lock(mutex_);
    if (const auto at = workers_.find(process); at != workers_.end()) at->second.role = role;
  }
  // Returns the worker to the first caller only.
  std::optional<WorkerProcess> remove(const sys::ChildProcess* process) {
    const std::lock_guard lock(mutex_);
    auto taken = workers_.extract(process);
    if (!taken) return std::nullopt;
    taken.mapped().memory_bytes = process->memory_bytes();
    return taken.mapped();
  }

  void kill(int pid) const {
    const std::lock_guard lock(mutex_);
    for (const auto& [process, worker] : workers_)
      if (worker.pid == pid) process->kill();
  }

  std::vector<WorkerProcess> list() const {
    const std::lock_guard lock(mutex_);
    std::vector<WorkerProcess> all;
    all.reserve(workers_.size());
    for (const auto& [process, worker] : workers_)
      all.emplace_back(worker).memory_bytes = process->memory_bytes();
    return all;
  }

 private:
  mutable std::mutex mutex_;
  std::map<const sys::ChildProcess*, WorkerProcess> workers_;
};

}  // namespace raftcs::server
