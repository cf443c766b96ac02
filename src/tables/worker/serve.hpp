// serve.hpp: the main loop of a worker process, and the steps that embedded workers share.
//
// The node sends the type id with the progress page, and the worker replies with a Hello. Then the
// node sends batches, each with the tables' memory if that is new, and the worker sends results.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/check_sink.hpp"
#include "raftcs_plugin.h"
#include "tables/worker/runtime.hpp"
#include "tables/worker/worker_link.hpp"

namespace raftcs::tables {

// The address that tells a plugin's process to be a worker, and the descriptor that it then has.
constexpr std::string_view kWorkerAddress = "tables:4";
constexpr int kWorkerDescriptor = 4;

Hello make_hello(const raftcs_table_service_t& service, const std::string& version);
// Starts calls for one slice of time, and shows the running one in `progress`.
std::vector<CallResult> run_batch(Runtime& runtime, const Batch& batch, const store::Tree& applied,
                                  Progress& progress, Lease* lease = nullptr);

// The worker's end of a link. CLOSED means that the node has closed it.
class BatchServer {
 public:
  explicit BatchServer(WorkerLink& link) : link_(link) {}

  Status greet(std::span<const raftcs_sm_type_t* const> types, const std::string& version);
  // These require a successful greeting.
  Status serve_batch();
  void report_late_error() { ++progress_->late_errors; }

 private:
  Result<size_t> answer_batch();  // returns the size of the results

  WorkerLink& link_;
  std::shared_ptr<Progress> progress_;
  std::shared_ptr<store::Memory> memory_;
  std::optional<Runtime> runtime_;
  // A failed check ends the worker before it sends results.
  const std::shared_ptr<CheckSink> checks_ = std::make_shared<CheckSink>();
};

// Returns when the node closes the link, or on an error.
Status serve(WorkerLink& link, std::span<const raftcs_sm_type_t* const> types,
             const std::string& version);

}  // namespace raftcs::tables
