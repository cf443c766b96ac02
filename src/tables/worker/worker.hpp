// worker.hpp: loaded code and its workers, as the node sees them.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "table_store/store.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

using Pinned = std::shared_ptr<const store::Version>;

// The results of the first calls of a batch, or why the worker was lost with all of them.
struct BatchResult {
  enum class Loss : uint8_t { none, crash, timeout, no_start };
  std::vector<CallResult> results{};
  Loss loss = Loss::none;
  std::string reason{};
  std::optional<size_t> culprit{};  // the call that was running
  bool is_timed = false;            // the results have their `run_ns`
};

class Worker {
 public:
  virtual ~Worker() = default;  // kills its process, if it has one
  // After a loss the worker is of no further use.
  virtual BatchResult run(const Batch& batch, const Pinned& tables) = 0;
  // [another thread, during run()] The place in its batch of the call that is running.
  virtual std::optional<size_t> current_call() const { return std::nullopt; }
};

class CallerCode;

// One version of a service's code.
class Code {
 public:
  virtual ~Code() = default;
  virtual Result<std::unique_ptr<Worker>> start_worker() = 0;  // [any thread]

  Definition definition;                    // not bound
  std::string label;                        // its file and version, for messages
  std::shared_ptr<CallerCode> for_callers;  // null if only workers may run it
  bool allows_concurrent_queries = true;
  std::string digest;          // SHA-256 in hexadecimal, of its file or else of its build id
  bool is_identified = false;  // other code would have another digest
  bool is_embedded = false;    // it can only be replaced by a restart
};

// A service's workers on one member. All from kFirstQueryWorker on run queries.
using WorkerId = uint32_t;
constexpr WorkerId kCommandWorker = 0, kFirstQueryWorker = 1;

// A call that loses its worker is also charged this time, for starting the next one.
constexpr DurationNs kWorkerRestartNs = 100 * kNsPerMs;

struct BatchJob {
  WorkerId worker = kCommandWorker;
  std::shared_ptr<Code> code;  // null stops the worker
  Pinned tables{};
  Batch batch{};  // without calls, the job only starts the worker
};

// Keeps one worker of the latest code.
class WorkerSlot {
 public:
  // `run_batch`, if given, is called in the place of Worker::run().
  BatchResult run(const BatchJob& job,
                  const std::function<BatchResult(Worker&)>& run_batch = nullptr);
  // The worker that run() would end before this job, or null.
  std::unique_ptr<Worker> take_outdated(const BatchJob& job) {
    return job.code != code_ ? std::move(worker_) : nullptr;
  }
  Worker* worker() const { return worker_.get(); }  // may be null
  const std::shared_ptr<Code>& code() const { return code_; }

 private:
  std::shared_ptr<Code> code_;
  std::unique_ptr<Worker> worker_;
};

// What a worker's loss means for the call that was running: nothing, or why the call fails. A crash
// may be the fault of an earlier call, so the call gets a second try in a batch of its own.
Bytes failure_after(const BatchResult& lost, uint8_t* crashes);

}  // namespace raftcs::tables
