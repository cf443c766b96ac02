// embedded_worker.hpp: a worker for code in the node's process. It runs methods on the thread that
// calls it, so another thread must enforce their deadline (worker_driver.hpp).
#pragma once

#include <memory>
#include <string>

#include "server/table_workers/starting_worker.hpp"
#include "tables/worker/runtime.hpp"
#include "tables/worker/worker_link.hpp"

namespace raftcs::server {

class EmbeddedWorker final : public StartingWorker {
 public:
  // The file `note` holds the progress, so that it outlasts a crash of this process.
  static Result<std::unique_ptr<StartingWorker>> start(const raftcs_sm_type_t& type,
                                                       const std::string& version,
                                                       std::string note);
  ~EmbeddedWorker() override;

  Result<tables::Hello> await_hello(const std::function<bool()>& is_wanted) override;
  // Does not return while a method hangs.
  tables::BatchResult run(const tables::Batch& batch, const tables::Pinned& applied) override;
  tables::BatchResult run_leased(const tables::Batch& batch, tables::Lease& applied);
  std::optional<size_t> current_call() const override { return running_call(*progress_); }

  DurationNs timeout_ns() const { return hello_.timeout_ms * kNsPerMs; }
  // [another thread, once, during run()] Returns the result of a batch that missed its deadline.
  tables::BatchResult abandon();

 private:
  EmbeddedWorker(const raftcs_sm_type_t& type, tables::Hello hello, std::string note);

  const tables::Hello hello_;
  std::string note_;  // empty once the file is removed
  std::shared_ptr<tables::Progress> progress_;
  tables::Runtime runtime_;
};

}  // namespace raftcs::server
