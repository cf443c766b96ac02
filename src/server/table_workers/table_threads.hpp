// table_threads.hpp: carries out the jobs of this node's table services.
//
// Threads load their code (code_loaders.hpp) and drive their workers (worker_driver.hpp), but an
// idle plugin has none. At the limit of threads, plugins share one that is kept in reserve.
//
// Threads: the one that runs the event loop.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "server/table_workers/batch_dispatcher.hpp"
#include "server/table_workers/code_loaders.hpp"
#include "server/table_workers/worker_registry.hpp"

namespace raftcs::server {

class TableThreads {
 public:
  explicit TableThreads(TableEnvironment environment);
  ~TableThreads();

  void post(TableJob&& job);
  void sweep();  // joins the finished threads of dropped services
  void stop();
  std::vector<WorkerProcess> list_workers() const { return registry_->list(); }
  void kill_worker(int pid) const { registry_->kill(pid); }

  // See BatchDispatcher.
  int fd() const { return batches_.fd(); }
  Mono next_deadline() const { return batches_.next_deadline(); }
  std::vector<TableDone> collect(bool may_be_readable) { return batches_.collect(may_be_readable); }

 private:
  class Service;

  const TableEnvironment environment_;
  const std::shared_ptr<sys::ChildWatcher> children_ = std::make_shared<sys::ChildWatcher>();
  const std::shared_ptr<WorkerRegistry> registry_ = std::make_shared<WorkerRegistry>();
  CodeLoaders loaders_{environment_};
  BatchDispatcher batches_;
  Worker<std::function<void()>> reserve_;
  std::map<ServiceNum, std::unique_ptr<Service>> services_;
  std::vector<std::unique_ptr<Service>> closing_;
};

}  // namespace raftcs::server
