// outbox.hpp: passes worker results, calls and stop requests from other threads to the core loop.
//
// Pending results are bounded: at the limit, the apply thread waits for the core to take them.
//
// Threads: any; take(), end() and end_lanes() on the thread running the core loop.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/core/info.hpp"
#include "server/core/service_jobs.hpp"
#include "server/core/table_jobs.hpp"
#include "server/start/security.hpp"

namespace raftcs::server {

struct AdminCall {
  std::string verb, args;
  std::function<void(AdminResult)> done;
};

struct Handed {
  std::vector<LogDone> log;
  std::vector<ApplyDone> apply;
  uint64_t result_bytes = 0;  // of `apply`
  std::vector<std::pair<ServiceNum, ServiceDone>> services;
  std::vector<CheckpointWritten> checkpoints;
  std::vector<QueryDone> read_beside;
  std::vector<std::pair<ServiceNum, QueryItem>> read_again;  // queries to retry as ordinary calls
  std::vector<TableDone> tables;
  std::vector<SnapshotDone> snapshot;
  std::vector<AdminCall> admin;
  std::optional<Security> security;  // reloaded keys
  std::optional<Status> reload;      // the result of the last attempt
  bool stop = false;
};

class Outbox {
 public:
  // `wake` interrupts the core's poll.
  Outbox(uint64_t result_bytes_max, std::function<void()> wake)
      : result_bytes_max_(result_bytes_max), wake_(std::move(wake)) {}

  template <class F>
  void post(F&& fill) {
    leave(std::forward<F>(fill));
    wake_();
  }
  // Like post(), but does not wake the core, which takes the results when it next wakes.
  template <class F>
  void leave(F&& fill) {
    const std::lock_guard lock(mutex_);
    fill(handed_);
  }
  void wake() { wake_(); }
  bool has_applied() {  // results of the apply thread are pending
    const std::lock_guard lock(mutex_);
    return !handed_.apply.empty();
  }
  void wake_if_applied() {
    if (has_applied()) wake_();
  }
  // [apply thread] Blocks while too many results are pending. Returns false if the server is
  // stopping.
  bool wait_for_room() {
    std::unique_lock lock(mutex_);
    const auto may_go_on = [&] { return lanes_end_ || handed_.result_bytes < result_bytes_max_; };
    if (!may_go_on()) wake_();  // the core may not know of the pending results yet
    results_taken_.wait(lock, may_go_on);
    return !lanes_end_;
  }
  // Returns false if the core no longer accepts calls.
  bool call(AdminCall call) {
    {
      const std::lock_guard lock(mutex_);
      if (ended_) return false;
      handed_.admin.push_back(std::move(call));
    }
    wake_();
    return true;
  }

  Handed take() {
    Handed handed;
    leave([&](Handed& all) { std::swap(all, handed); });
    if (handed.result_bytes >= result_bytes_max_) results_taken_.notify_one();
    return handed;
  }
  // Releases a waiting apply thread, because the core will take no more results.
  void end_lanes() {
    leave([&](const Handed&) { lanes_end_ = true; });
    results_taken_.notify_one();
  }
  // Rejects further calls, and returns those that the core has not taken.
  std::vector<AdminCall> end() {
    const std::lock_guard lock(mutex_);
    ended_ = true;
    return std::move(handed_.admin);
  }

 private:
  const uint64_t result_bytes_max_;
  const std::function<void()> wake_;
  std::mutex mutex_;
  std::condition_variable results_taken_;
  Handed handed_;
  bool lanes_end_ = false;
  bool ended_ = false;
};

}  // namespace raftcs::server
