// query_threads.hpp: threads that run a service's queries concurrently with its commands.
//
// While queries are short, one thread runs them all, batching where that is faster: waking another
// thread costs more than most queries. Another thread joins when a query has waited kLateNs, so a
// slow query occupies one thread and delays other queries only briefly.
//
// Threads: post() and shutdown from a single thread.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/check_sink.hpp"
#include "rsm/services.hpp"
#include "server/core/jobs.hpp"
#include "server/lanes/worker.hpp"
#include "sys/clock.hpp"

namespace raftcs::server {

class QueryThreads {
 public:
  // Runs a batch of queries. It must return soon after `is_over` becomes true.
  using Run = std::function<void(std::vector<ReadBeside>&&, const std::atomic<bool>& is_over)>;
  QueryThreads(size_t threads_max, Run run) : threads_max_(threads_max), run_(std::move(run)) {}
  ~QueryThreads() { stop(); }
  QueryThreads(const QueryThreads&) = delete;
  QueryThreads& operator=(const QueryThreads&) = delete;

  void end() {
    {
      const std::lock_guard lock(mutex_);
      ending_ = true;
    }
    ready_.notify_all();
  }
  void stop() {  // like end(), but also joins the threads
    end();
    for (std::thread& thread : std::exchange(threads_, {})) thread.join();
  }
  size_t size() const {
    const std::lock_guard lock(mutex_);
    return queue_.size();
  }
  bool is_idle() const {
    const std::lock_guard lock(mutex_);
    return busy_ == 0 && queue_.empty();
  }

  void post(std::vector<ReadBeside>&& jobs) {
    std::unique_lock lock(mutex_);
    const Mono late = sys::mono_now() + kLateNs;
    for (ReadBeside& job : jobs) queue_.push_back({std::move(job), late});
    std::string no_more;  // if no thread can start, the existing ones or the caller run the queries
    (void)rsm::guarded(&no_more, [this] {
      while (threads_.size() < threads_max_ && threads_.size() - busy_ < queue_.size())
        threads_.emplace_back(inherit_checks([this] { loop(); }));
      return RAFTCS_OK;
    });
    while (threads_.empty() && !queue_.empty()) run_next(lock);
    if (busy_ == 0 || !is_watched_) ready_.notify_one();
  }

  // [query threads] Requeues, at the front, a query that another query of its batch held up.
  void again(ReadBeside&& job) {
    {
      const std::lock_guard lock(mutex_);
      queue_.push_front({std::move(job), Mono()});
    }
    ready_.notify_one();
  }

 private:
  static constexpr int64_t kLateNs = 500'000;
  struct Waiting {
    ReadBeside job;
    Mono late;
  };

  // Queries that are still queued at shutdown also run, with `is_over` set.
  void loop() {
    prepare_thread("rcs-query");
    for (std::unique_lock lock(mutex_);;) {
      if (queue_.empty() && ending_) return;
      const bool may_wait = queue_.empty() || (busy_ > 0 && !ending_);
      const int64_t left_ns = queue_.empty() ? 0 : queue_.front().late - sys::mono_now();
      if (may_wait && (queue_.empty() || (left_ns > 0 && is_watched_))) {
        ready_.wait(lock);
      } else if (may_wait && left_ns > 0) {
        is_watched_ = true;
        ready_.wait_for(lock, std::chrono::nanoseconds(left_ns));
        is_watched_ = false;
      } else {
        run_next(lock);
      }
    }
  }
  void run_next(std::unique_lock<std::mutex>& lock) {
    std::vector<ReadBeside> jobs;
    do {
      jobs.push_back(std::move(queue_.front().job));
      queue_.pop_front();
    } while (!queue_.empty() && jobs.size() < jobs[0].run.together_max() &&
             jobs[0].run.goes_with(queue_.front().job.run));
    ++busy_;
    if (!queue_.empty() && !is_watched_) ready_.notify_one();
    lock.unlock();
    run_(std::move(jobs), ending_);
    lock.lock();
    --busy_;
  }

  const size_t threads_max_;
  const Run run_;
  mutable std::mutex mutex_;
  std::condition_variable ready_;
  std::deque<Waiting> queue_;
  std::vector<std::thread> threads_;
  size_t busy_ = 0;
  bool is_watched_ = false;  // a thread waits for the first query to become late
  std::atomic<bool> ending_{false};
};

}  // namespace raftcs::server
