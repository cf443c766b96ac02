// worker_driver.cpp: see worker_driver.hpp.
#include "server/table_workers/worker_driver.hpp"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <system_error>

#include "server/lanes/worker.hpp"
#include "server/table_workers/embedded_worker.hpp"

namespace raftcs::server {

class WorkerDriver::State : public std::enable_shared_from_this<State> {
 public:
  State(const char* thread_name, Callbacks callbacks)
      : thread_name_(thread_name), callbacks_(std::move(callbacks)) {}

  void start() {
    const std::lock_guard lock(mutex_);
    active_ = std::thread(inherit_checks([self = shared_from_this()] {
      prepare_thread(self->thread_name_);
      self->drive();
    }));
  }

  void post(RunTables&& run) {
    std::unique_lock lock(mutex_);
    if (phase_ != Phase::open) return;
    jobs_.push_back(std::move(run));
    wake_active(lock);
  }

  void close() {
    std::unique_lock lock(mutex_);
    if (phase_ == Phase::open) phase_ = Phase::closing;
    wake_active(lock);
  }

  std::optional<size_t> current_call() {
    const std::lock_guard lock(mutex_);
    return running_ != nullptr ? running_->current_call() : std::nullopt;
  }

  bool is_closed() {
    const std::lock_guard lock(mutex_);
    return phase_ == Phase::closed;
  }

  void join() {
    std::unique_lock lock(mutex_);
    closed_.wait(lock, [this] { return phase_ == Phase::closed; });
    lock.unlock();
    active_.join();
    if (standby_.joinable()) standby_.join();
  }

 private:
  enum class Phase : uint8_t { open, closing, closed };
  struct Watched {  // the batch of embedded code that the active thread is running
    EmbeddedWorker* worker;
    const RunTables* run;
    tables::Lease* lease;
    Mono deadline;
  };

  void wake_active(std::unique_lock<std::mutex>& lock) {
    const bool was_asleep = std::exchange(is_asleep_, false);
    lock.unlock();
    if (was_asleep) job_posted_.post();
  }

  // Returns nullopt when the driver is closing.
  std::optional<RunTables> next_job() {
    std::unique_lock lock(mutex_);
    while (jobs_.empty() && phase_ == Phase::open) {
      is_asleep_ = true;
      lock.unlock();
      job_posted_.wait(Mono::never());
      lock.lock();
    }
    if (phase_ != Phase::open) return std::nullopt;
    RunTables run = std::move(jobs_.front());
    jobs_.pop_front();
    return run;
  }

  // A process that has mapped large tables is slow to exit, and calls must not wait for that.
  void retire(std::unique_ptr<tables::Worker> worker) {
    if (worker == nullptr || dynamic_cast<EmbeddedWorker*>(worker.get()) != nullptr) return;
    if (retiring_.joinable()) retiring_.join();
    try {
      retiring_ = std::thread([ending = std::move(worker)]() mutable { ending.reset(); });
    } catch (const std::system_error&) {
      return;  // The worker has ended on this thread instead.
    }
  }

  void drive() {
    tables::WorkerSlot slot;
    while (std::optional<RunTables> run = next_job()) {
      callbacks_.before_batch(&run->job.batch);
      retire(slot.take_outdated(run->job));
      bool is_abandoned = false;
      tables::BatchResult result = slot.run(
          run->job, [&](tables::Worker& worker) { return run_batch(worker, *run, &is_abandoned); });
      if (is_abandoned) return;
      run->job.tables.reset();
      callbacks_.report({run->epoch, run->job.worker, std::move(result)});
    }
    slot = {};
    if (retiring_.joinable()) retiring_.join();
    jobs_.clear();  // post() no longer touches them
    const std::lock_guard lock(mutex_);
    phase_ = Phase::closed;
    closed_.notify_all();
  }

  tables::BatchResult run_batch(tables::Worker& worker, RunTables& run, bool* is_abandoned) {
    auto* const embedded = dynamic_cast<EmbeddedWorker*>(&worker);
    std::optional<tables::Lease> lease;
    std::unique_lock lock(mutex_);
    try {
      if (embedded != nullptr && !standby_.joinable()) start_standby(embedded->timeout_ns());
    } catch (const std::system_error& error) {
      return {.loss = tables::BatchResult::Loss::no_start,
              .reason = std::string("cannot start a worker's thread: ") + error.what()};
    }
    // Every call starts within the batch's first slice, so each has at least its whole deadline.
    if (embedded != nullptr) {
      lease.emplace(std::move(run.job.tables));
      watched_ =
          Watched{.worker = embedded,
                  .run = &run,
                  .lease = &*lease,
                  .deadline = sys::mono_now() + embedded->timeout_ns() + tables::kBatchSliceNs};
    }
    running_ = &worker;
    lock.unlock();
    tables::BatchResult result = lease ? embedded->run_leased(run.job.batch, *lease)
                                       : worker.run(run.job.batch, run.job.tables);
    lock.lock();
    *is_abandoned = running_ != &worker;
    if (!*is_abandoned) {
      running_ = nullptr;
      watched_.reset();
    }
    return result;
  }

  // Requires: mutex_.
  void start_standby(DurationNs timeout_ns) {
    standby_ = std::thread(inherit_checks([self = shared_from_this(), timeout_ns] {
      prepare_thread("rcs-standby");
      if (std::optional<TablesRan> missed = self->await_missed_deadline(timeout_ns)) {
        prepare_thread(self->thread_name_);
        self->callbacks_.report(std::move(*missed));
        self->drive();
      }
    }));
  }

  // No batch has to wake the standby: one that starts while it sleeps has a later deadline than
  // that sleep. Returns nullopt when the driver has closed, and otherwise makes this thread active.
  std::optional<TablesRan> await_missed_deadline(DurationNs timeout_ns) {
    std::unique_lock lock(mutex_);
    while (phase_ != Phase::closed) {
      const DurationNs left_ns =
          watched_ ? watched_->deadline - sys::mono_now() : timeout_ns + tables::kBatchSliceNs;
      if (left_ns > 0) {
        closed_.wait_for(lock, std::chrono::nanoseconds(left_ns));
        continue;
      }
      const Watched missed = *std::exchange(watched_, std::nullopt);
      running_ = nullptr;
      active_.detach();
      active_ = std::move(standby_);
      TablesRan ran{missed.run->epoch, missed.run->job.worker, missed.worker->abandon()};
      missed.lease->revoke();  // last, because it may end the call that abandon() must find
      return ran;
    }
    return std::nullopt;
  }

  const char* const thread_name_;
  const Callbacks callbacks_;
  sys::Semaphore job_posted_;
  std::thread retiring_;  // only the active thread uses it
  std::mutex mutex_;      // guards the rest
  std::condition_variable closed_;
  Phase phase_ = Phase::open;
  std::deque<RunTables> jobs_;
  bool is_asleep_ = false;  // the active thread waits for a job, and has not been woken
  const tables::Worker* running_ = nullptr;  // while the active thread is in a batch
  std::optional<Watched> watched_;
  std::thread active_, standby_;
};

WorkerDriver::WorkerDriver(const char* thread_name, Callbacks callbacks)
    : state_(std::make_shared<State>(thread_name, std::move(callbacks))) {
  state_->start();
}

WorkerDriver::~WorkerDriver() {
  state_->close();
  state_->join();
}

void WorkerDriver::post(RunTables&& run) { state_->post(std::move(run)); }
std::optional<size_t> WorkerDriver::current_call() const { return state_->current_call(); }
void WorkerDriver::close() { state_->close(); }
bool WorkerDriver::is_closed() const { return state_->is_closed(); }

}  // namespace raftcs::server
