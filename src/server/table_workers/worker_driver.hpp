// worker_driver.hpp: the thread that runs the batches of one worker of a table service.
//
// A plugin's worker is a process, and the thread waits for it. Embedded code runs on the thread
// itself, which saves two wake-ups for each batch. A standby thread then watches the deadline. If a
// method misses it, the standby fails the batch and takes over:
//
//   standby ──deadline missed──▶ active ──deadline missed──▶ abandoned
//
// An abandoned thread owns its worker and its batch, but loses its pin (tables/lease.hpp). If its
// method ever returns, it frees them and exits without calling the node.
#pragma once

#include <functional>
#include <memory>

#include "server/core/table_jobs.hpp"

namespace raftcs::server {

class WorkerDriver {
 public:
  // Both are called on the active thread, and never after is_closed() has returned true.
  struct Callbacks {
    std::function<void(tables::Batch* batch)> before_batch;
    std::function<void(TablesRan&& ran)> report;
  };

  // Throws std::system_error if its thread cannot start.
  WorkerDriver(const char* thread_name, Callbacks callbacks);
  ~WorkerDriver();  // closes, and waits for a running batch at most until its deadline
  WorkerDriver(const WorkerDriver&) = delete;
  WorkerDriver& operator=(const WorkerDriver&) = delete;

  void post(RunTables&& run);
  std::optional<size_t> current_call() const;  // see tables::Worker
  void close();                                // drops the waiting jobs, and stops the worker
  bool is_closed() const;

 private:
  class State;
  const std::shared_ptr<State> state_;
};

}  // namespace raftcs::server
