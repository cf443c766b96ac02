// worker_driver.cpp: see worker_driver.hpp.
#include "server/table_workers/worker_driver.hpp"

#include <algorithm>
#include <condition_variable>
#include <deque>
#include <system_error>

#include "server/lanes/worker.hpp"
#include "server/table_workers/embedded_worker.hpp"
#include "server/table_workers/linked_worker.hpp"
#include "sys/thread_error.hpp"

namespace raftcs::server {

class WorkerDriver::State : public std::enable_shared_from_this<State> {
 public:
  State(const char* thread_name, Report report, Reserve reserve)
      : thread_name_(thread_name), report_(std::move(report)), reserve_(std::move(reserve)) {}

  void post(RunTables&& run) {
    std::unique_lock lock(mutex_);
    if (phase_ != Phase::open) return;
    jobs_.push_back(std::move(run));
    wake_active(lock);
  }

  void close() {
    std::unique_lock lock(mutex_);
    if (phase_ != Phase::open) return;
    phase_ = Phase::closing;
    wake_active(lock);
  }

  LinkedWorker* idle_process(const tables::Code* code) {
    const std::lock_guard lock(mutex_);
    if (phase_ != Phase::open || !jobs_.empty() || slot_.code().get() != code) return nullptr;
    return dynamic_cast<LinkedWorker*>(slot_.worker());
  }

  bool is_busy() {
    const std::lock_guard lock(mutex_);
    return activity_ == Activity::awake;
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
    for (std::thread* thread : {&active_, &standby_, &retiring_})
      if (thread->joinable()) thread->join();
  }

 private:
  static constexpr int kIdleExitMs = 2000;

  enum class Phase : uint8_t { open, closing, closed };
  enum class Activity : uint8_t { exited, asleep, awake };  // of the active thread
  struct Watched {  // the batch of embedded code that the active thread is running
    EmbeddedWorker* worker;
    const RunTables* run;
    tables::Lease* lease;
    Mono deadline;
  };

  void wake_active(std::unique_lock<std::mutex>& lock) {
    const Activity before = std::exchange(activity_, Activity::awake);
    if (before == Activity::exited) start_active();
    lock.unlock();
    if (before == Activity::asleep) job_posted_.post();
  }

  // Requires: mutex_.
  void start_active() {
    if (active_.joinable()) active_.join();
    try {
      active_ = std::thread(inherit_checks([self = shared_from_this()] {
        prepare_thread(self->thread_name_);
        self->drive();
      }));
    } catch (const std::system_error& error) {
      reserve_(
          [self = shared_from_this(), why = sys::no_thread_text(error)] { self->drive_once(why); });
    }
  }

  // [the reserve thread] Embedded code might never give that thread back, so its job fails.
  void drive_once(const std::string& why_no_thread) {
    std::unique_lock lock(mutex_);
    if (phase_ != Phase::open) return finish_closing(lock);
    if (const RunTables& next = jobs_.front();
        next.job.code != nullptr && next.job.code->is_embedded) {
      TablesRan failed{
          .epoch = next.epoch,
          .worker = next.job.worker,
          .result = {.loss = tables::BatchResult::Loss::no_start, .reason = why_no_thread}};
      jobs_.pop_front();
      lock.unlock();
      report_(std::move(failed));
    } else {
      run_job(lock);
    }
    lock.lock();
    activity_ = Activity::exited;
    if (!jobs_.empty() || phase_ != Phase::open) wake_active(lock);
  }

  // Returns false if the thread has been idle for long enough to exit. Embedded code may keep state
  // for its thread, so that one stays.
  bool await_work(std::unique_lock<std::mutex>& lock) {
    const bool stays =
        standby_.joinable() || dynamic_cast<EmbeddedWorker*>(slot_.worker()) != nullptr;
    const Mono until = stays ? Mono::never() : sys::mono_in_ms(kIdleExitMs);
    for (bool is_in_time = true; jobs_.empty() && phase_ == Phase::open;) {
      activity_ = is_in_time ? Activity::asleep : Activity::exited;
      if (!is_in_time) return false;
      lock.unlock();
      is_in_time = job_posted_.wait(until);
      lock.lock();
    }
    return true;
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
    std::unique_lock lock(mutex_);
    while (await_work(lock)) {
      if (phase_ != Phase::open) return finish_closing(lock);
      if (!run_job(lock)) return;
      lock.lock();
    }
  }

  // Releases the lock. Returns false if this thread was abandoned.
  bool run_job(std::unique_lock<std::mutex>& lock) {
    tables::WorkerSlot slot = std::exchange(slot_, {});
    RunTables run = std::move(jobs_.front());
    jobs_.pop_front();
    lock.unlock();
    retire(slot.take_outdated(run.job));
    bool is_abandoned = false;
    tables::BatchResult result = slot.run(
        run.job, [&](tables::Worker& worker) { return run_batch(worker, run, &is_abandoned); });
    if (is_abandoned) return false;
    if (auto* const process = dynamic_cast<LinkedWorker*>(slot.worker()))
      process->set_role(run.job.worker == tables::kCommandWorker ? tables::WorkerRole::commands
                                                                 : tables::WorkerRole::queries);
    run.job.tables.reset();
    lock.lock();
    slot_ = std::move(slot);
    lock.unlock();
    report_({.epoch = run.epoch, .worker = run.job.worker, .result = std::move(result)});
    return true;
  }

  // No other thread uses the worker or the jobs of a closing driver.
  void finish_closing(std::unique_lock<std::mutex>& lock) {
    lock.unlock();
    slot_ = {};
    if (retiring_.joinable()) retiring_.join();
    jobs_.clear();
    lock.lock();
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
        self->report_(std::move(*missed));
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
  const Report report_;
  const Reserve reserve_;
  sys::Semaphore job_posted_;
  std::thread retiring_;  // only the active thread uses it
  std::mutex mutex_;      // guards the rest
  std::condition_variable closed_;
  Phase phase_ = Phase::open;
  std::deque<RunTables> jobs_;
  Activity activity_ = Activity::exited;
  tables::WorkerSlot slot_;                  // empty while the active thread has it for a job
  const tables::Worker* running_ = nullptr;  // while the active thread is in a batch
  std::optional<Watched> watched_;
  std::thread active_, standby_;
};

WorkerDriver::WorkerDriver(const char* thread_name, Report report, Reserve reserve)
    : state_(std::make_shared<State>(thread_name, std::move(report), std::move(reserve))) {}

// NOLINTNEXTLINE(bugprone-exception-escape): shared_from_this() finds the owner alive.
WorkerDriver::~WorkerDriver() {
  state_->close();
  state_->join();
}

void WorkerDriver::post(RunTables&& run) { state_->post(std::move(run)); }
LinkedWorker* WorkerDriver::idle_process(const tables::Code* code) const {
  return state_->idle_process(code);
}
std::optional<size_t> WorkerDriver::current_call() const { return state_->current_call(); }
bool WorkerDriver::is_busy() const { return state_->is_busy(); }
void WorkerDriver::close() { state_->close(); }
bool WorkerDriver::is_closed() const { return state_->is_closed(); }

}  // namespace raftcs::server
