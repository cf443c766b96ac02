// worker.hpp: a lane's thread: takes all queued jobs at once, runs them, hands on results.
//
// The queue is a vector under a mutex that is swapped, not popped: the more work waits, the
// larger the batch. Bounded by what the node keeps in flight (raft's windows, admission), and what
// waits for a state machine that stands by Node::Impl::check_backlog.
#pragma once

#include <pthread.h>

#include <functional>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "base/check_sink.hpp"
#include "sys/callback_thread.hpp"
#include "sys/clock.hpp"
#include "sys/semaphore.hpp"
#include "sys/signals.hpp"

namespace raftcs::server {

inline void prepare_thread(const char* name) {
  sys::block_signals();
  pthread_setname_np(pthread_self(), name);
  sys::in_callback = true;
}

template <class Job>
class Worker {
 public:
  // `run` works on the front of the jobs and removes what is done; when some remain it is
  // called again with them after `retry_ms`, or earlier when more arrive if `retry_early`.
  using Run = std::function<void(std::vector<Job>*)>;
  // Work for quiet moments, in small steps; true while there is more of it.
  using Idle = std::function<bool()>;

  // A quiet moment is one without a job for `quiet_ms`.
  Worker(const char* name, int retry_ms, bool retry_early, Run run, Idle idle = nullptr,
         int quiet_ms = kQuietMs)
      : name_(name),
        retry_ms_(retry_ms),
        retry_early_(retry_early),
        quiet_ms_(quiet_ms),
        run_(std::move(run)),
        idle_(std::move(idle)),
        thread_(inherit_checks([this] { loop(); })) {}
  ~Worker() { stop(); }

  // `may_wait`: a thread that was busy a moment ago finds them by itself, within `quiet_ms`.
  void post(std::vector<Job>&& jobs, bool may_wait = false) {
    if (jobs.empty()) return;
    std::unique_lock lock(mutex_);
    for (Job& job : jobs) queue_.push_back(std::move(job));
    if (!may_wait || !naps_) wake(lock);
  }
  // What was posted may wait no more.
  void hurry() {
    std::unique_lock lock(mutex_);
    if (!queue_.empty()) wake(lock);
  }
  // Calls `work` in place of the thread, if that is asleep and has no job. If `work` returns true,
  // a quiet moment follows, as after a job.
  template <class Work>
  void stand_in(const Work& work) {
    std::unique_lock lock(mutex_);
    if (!sleeps_ || !queue_.empty() || !jobs_.empty() || !work()) return;
    idle_work_ = idle_ != nullptr;
    if (!naps_) wake(lock);
  }
  // [within `run`] There will be no idle work, so the thread need not wake for it.
  void skip_quiet_moment() { idle_work_ = false; }
  bool has_jobs() {
    std::lock_guard lock(mutex_);
    return !queue_.empty();
  }
  // Runs what was posted, once, then ends the thread.
  void stop() {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    wake(lock);
    if (thread_.joinable()) thread_.join();
  }

 private:
  // Lets go of the lock first, which the thread takes next.
  void wake(std::unique_lock<std::mutex>& lock) {
    const bool slept = std::exchange(sleeps_, false);
    lock.unlock();
    if (slept) woken_.post();
  }
  // False: the deadline came first.
  template <class Wanted>
  bool wait(std::unique_lock<std::mutex>& lock, Mono deadline, const Wanted& wanted) {
    for (bool in_time = true; in_time && !wanted();) {
      sleeps_ = true;
      lock.unlock();
      in_time = woken_.wait(deadline);
      lock.lock();
      sleeps_ = false;
    }
    return wanted();
  }

  void loop() {
    prepare_thread(name_);
    idle_work_ = idle_ != nullptr;
    while (true) {
      bool last;
      {
        std::unique_lock lock(mutex_);
        auto wanted = [&] { return stopping_ || !queue_.empty(); };
        if (jobs_.empty() && idle_work_) {
          naps_ = true;
          const bool is_wanted = wait(lock, sys::mono_in_ms(quiet_ms_), wanted);
          naps_ = false;
          if (!is_wanted) {
            lock.unlock();
            idle_work_ = idle_();
            continue;
          }
        } else if (jobs_.empty()) {
          wait(lock, Mono::never(), [&] { return wanted() || idle_work_; });
        } else {
          wait(lock, sys::mono_in_ms(retry_ms_),
               [&] { return stopping_ || (retry_early_ && !queue_.empty()); });
        }
        last = stopping_;
        for (Job& job : queue_) jobs_.push_back(std::move(job));
        queue_.clear();
      }
      if (!jobs_.empty()) {
        idle_work_ = idle_ != nullptr;
        run_(&jobs_);
      }
      if (last) return;
    }
  }

  static constexpr int kQuietMs = 3;

  const char* name_;
  const int retry_ms_;
  const bool retry_early_;
  const int quiet_ms_;
  Run run_;
  Idle idle_;
  std::mutex mutex_;
  sys::Semaphore woken_;
  std::vector<Job> queue_;
  // Only the thread uses these two, except while it sleeps.
  std::vector<Job> jobs_;
  bool idle_work_ = false;
  bool stopping_ = false;
  bool sleeps_ = false;  // and nobody has woken it yet
  bool naps_ = false;    // it waits for quiet_ms_ at most
  std::thread thread_;  // last: starts when everything is there
};

}  // namespace raftcs::server
