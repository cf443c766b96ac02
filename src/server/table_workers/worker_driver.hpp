// worker_driver.hpp: the thread that runs the batches of one worker of a table service.
//
// A plugin's worker is a process. The thread starts and stops it, and waits for the batches that
// the event loop cannot run itself (batch_dispatcher.hpp). It exits when it has been idle for a
// while.
//
// Embedded code runs on the thread itself, which saves two wake-ups for each batch. A standby
// thread then watches the deadline. If a method misses it, the standby fails the batch and takes
// over:
//
//   standby ──deadline missed──▶ active ──deadline missed──▶ abandoned
//
// An abandoned thread owns its worker and its batch, but loses its pin (tables/rows/lease.hpp). If
// its method ever returns, it frees them and exits without calling the node.
#pragma once

#include <functional>
#include <memory>

#include "server/core/table_jobs.hpp"

namespace raftcs::server {

class LinkedWorker;

class WorkerDriver {
 public:
  // Called on the active thread, and never after is_closed() has returned true.
  using Report = std::function<void(TablesRan&& ran)>;

  // Queues work for a thread that all drivers share, when their own cannot start.
  using Reserve = std::function<void(std::function<void()> work)>;

  WorkerDriver(const char* thread_name, Report report, Reserve reserve);
  ~WorkerDriver();  // closes, and waits for a running batch at most until its deadline
  WorkerDriver(const WorkerDriver&) = delete;
  WorkerDriver& operator=(const WorkerDriver&) = delete;

  void post(RunTables&& run);
  // The process that runs this code, if there is no job. It is valid until post() or close().
  LinkedWorker* idle_process(const tables::Code* code) const;
  std::optional<size_t> current_call() const;  // see tables::Worker
  void close();                                // drops the waiting jobs, and stops the worker
  bool is_busy() const;
  bool is_closed() const;

 private:
  class State;
  const std::shared_ptr<State> state_;
};

}  // namespace raftcs::server
