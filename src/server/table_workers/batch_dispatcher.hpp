// batch_dispatcher.hpp: lets the event loop exchange batches with worker processes itself.
//
// The loop borrows an idle process from its driver. Whatever could block or take long goes back to
// the driver's thread, which continues the batch: a large message, output, an exit, a deadline.
//
//   with its driver ──a small batch──▶ running ◀──▶ idle
//          ▲                              │           │
//          └────────── anything else ─────┴───────────┘
//
// The loop also reads what an idle process writes, so it takes each one back after such a job.
//
// Threads: the one that runs the event loop.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/table_workers/worker_driver.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::server {

class BatchDispatcher {
 public:
  BatchDispatcher();

  void post(ServiceNum service, WorkerDriver& driver, RunTables&& run);
  std::optional<size_t> current_call(WorkerDriver& driver) const;
  void close(WorkerDriver& driver);  // and drops its running batch

  int fd() const { return epoll_.get(); }  // readable when collect() has work
  Mono next_deadline() const;
  std::vector<TableDone> collect(bool may_be_readable);

 private:
  struct Loan {
    ServiceNum service;
    LinkedWorker* process = nullptr;
    std::vector<int> fds{};  // in the epoll set
    std::optional<RunTables> running{};
    Mono deadline{};  // of that batch
  };

  struct Away {
    ServiceNum service;
    const tables::Code* code = nullptr;  // only for comparison
  };

  void hand_over(ServiceNum service, WorkerDriver& driver, RunTables&& run);
  void take_back_idle();
  Loan* borrow(ServiceNum service, WorkerDriver& driver, LinkedWorker& process);
  std::optional<RunTables> end_loan(WorkerDriver& driver);  // returns the running batch
  void give_back(WorkerDriver& driver);
  void receive(WorkerDriver& driver, std::vector<TableDone>* done);

  const sys::Descriptor epoll_;  // without it, every batch goes to a thread
  std::map<WorkerDriver*, Loan> loans_;
  std::map<WorkerDriver*, Away> away_;  // processes whose drivers have a job
  std::map<int, WorkerDriver*> by_fd_;
  std::set<std::pair<Mono, WorkerDriver*>> deadlines_;  // of the running batches
};

}  // namespace raftcs::server
