// linked_worker.hpp: the node's end of a worker process (tables/worker/serve.hpp).
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "isolated/program_output.hpp"
#include "server/table_workers/starting_worker.hpp"
#include "server/table_workers/worker_registry.hpp"
#include "sys/child_process.hpp"

namespace raftcs::server {

struct WorkerSetup {  // shared by all workers of a service
  std::string type;
  DurationNs start_timeout_ns = 0;
  std::shared_ptr<const std::atomic<bool>> is_cancelled;  // the service or the server stops
  std::function<void(const std::string& line)> log_output;
  std::shared_ptr<sys::ChildWatcher> watcher;
  std::function<void()> report_late_error{};  // may be empty
  ServiceNum service{};
  std::shared_ptr<WorkerRegistry> registry = std::make_shared<WorkerRegistry>();
  std::function<void(WorkerLost&& lost)> report_loss{};  // [any thread] may be empty
  bool waits_for_debugger = false;
};

class LinkedWorker final : public StartingWorker {
 public:
  // `arguments` and `file` are those of sys::ChildProcess.
  static Result<std::unique_ptr<StartingWorker>> start(const WorkerSetup& setup,
                                                       const std::vector<std::string>& arguments,
                                                       int file, uint64_t memory_bytes);
  ~LinkedWorker() override;

  Result<tables::Hello> await_hello(const std::function<bool()>& is_wanted) override;
  tables::BatchResult run(const tables::Batch& batch, const tables::Pinned& applied) override;
  std::optional<size_t> current_call() const override { return running_call(*progress_); }
  void set_role(tables::WorkerRole role) { setup_.registry->set_role(process_.get(), role); }

  // These run a small batch without blocking. If either returns false, or the deadline passes, or
  // one of other_fds() is readable, run() must continue the same batch.
  bool try_send(const tables::Batch& batch, const tables::Pinned& applied);
  // Call it when socket_fd() is readable. `result` stays empty until the reply is complete.
  bool try_receive(const tables::Batch& batch, std::optional<tables::BatchResult>* result);
  Mono deadline() const { return exchange_.deadline; }
  int socket_fd() const { return link_.fd(); }
  std::vector<int> other_fds() const;
  int output_fd() const { return process_->output_fd(); }
  bool read_output();  // false at its end

 private:
  struct Exchange {  // of one batch and its results
    enum class Phase : uint8_t { none, sending, receiving, malformed };
    Phase phase = Phase::none;
    Mono deadline{};
    Bytes request{};
    int memory_fd = -1;
  };

  void begin(const tables::Batch& batch, const tables::Pinned& applied);
  bool send(const tables::WorkerLink::Wait& may_continue);
  std::optional<tables::BatchResult> receive(const tables::Batch& batch,
                                             const tables::WorkerLink::Wait& may_continue);
  LinkedWorker(const WorkerSetup& setup, int socket);
  bool wait(short events, Mono until);
  bool wait_until_deadline(short events);
  std::string how_it_ended();
  void report_loss(const sys::ChildProcess& process, const sys::ChildExit& exit) const;
  void report_if_ended();

  const WorkerSetup setup_;
  tables::WorkerLink link_;
  Exchange exchange_;
  std::shared_ptr<tables::Progress> progress_;
  DurationNs timeout_ns_ = 0;
  std::weak_ptr<const store::Memory> memory_;  // the memory that the worker has mapped

  std::unique_ptr<sys::ChildProcess> process_;
  uint64_t batches_done_ = 0;
  bool has_output_ = true;
  uint64_t late_errors_ = 0;  // as last reported
  isolated::ProgramOutput output_{setup_.log_output};
};

}  // namespace raftcs::server
