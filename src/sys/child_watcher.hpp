// child_watcher.hpp: one thread that starts and watches many child processes.
//
// The kernel sends a child its parent-death signal when the thread that started it exits. So a
// short-lived thread lets this one start its children.
//
// Threads: any.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include "base/result.hpp"
#include "base/time.hpp"
#include "sys/semaphore.hpp"

namespace raftcs::sys {

class ChildWatcher {
 public:
  using Check = std::function<Mono()>;  // returns the time of the next one

  ~ChildWatcher();

  // Waits while the thread runs `task`, which must not throw. Fails if the thread cannot start.
  Status run(const std::function<void()>& task);
  void add(const void* child, Mono first_at, Check check);  // requires: run() has succeeded
  void remove(const void* child);                           // waits for its running check

 private:
  struct Child {
    Mono due_at;
    Check check;
  };
  using Lock = std::unique_lock<std::mutex>;

  void loop();
  void run_task(Lock& lock);
  void run_check(Lock& lock);
  Mono next_check_at() const { return due_.empty() ? Mono::never() : due_.begin()->first; }

  Semaphore has_work_;
  std::mutex task_mutex_;  // admits one task at a time
  std::mutex mutex_;       // guards the rest
  std::condition_variable has_run_;
  const std::function<void()>* task_ = nullptr;
  std::map<const void*, Child> children_;
  std::set<std::pair<Mono, const void*>> due_;  // all of those but the one that is being checked
  bool is_stopping_ = false;
  std::thread thread_;
};

}  // namespace raftcs::sys
