// child_watcher.cpp: see child_watcher.hpp.
#include "sys/child_watcher.hpp"

#include <pthread.h>

#include <system_error>

#include "sys/clock.hpp"
#include "sys/signals.hpp"
#include "sys/thread_error.hpp"

namespace raftcs::sys {

ChildWatcher::~ChildWatcher() {
  Lock lock(mutex_);
  is_stopping_ = true;
  lock.unlock();
  has_work_.post();
  if (thread_.joinable()) thread_.join();
}

Status ChildWatcher::run(const std::function<void()>& task) {
  const Lock one_task(task_mutex_);
  Lock lock(mutex_);
  try {
    const BlockedSignals blocked;
    if (!thread_.joinable()) thread_ = std::thread([this] { loop(); });
  } catch (const std::system_error& error) {
    return {RAFTCS_ERR_RESOURCE_LIMIT, no_thread_text(error)};
  }
  task_ = &task;
  has_work_.post();
  has_run_.wait(lock, [this] { return task_ == nullptr; });
  return Status::ok();
}

void ChildWatcher::add(const void* child, Mono first_at, Check check) {
  // Either both containers get the child, or neither does.
  std::set<std::pair<Mono, const void*>> entry{{first_at, child}};
  const Lock lock(mutex_);
  children_.emplace(child, Child{.due_at = first_at, .check = std::move(check)});
  due_.merge(entry);
  has_work_.post();
}

void ChildWatcher::remove(const void* child) {
  Lock lock(mutex_);
  const auto found = children_.find(child);
  if (found == children_.end()) return;
  while (due_.erase({found->second.due_at, child}) == 0) has_run_.wait(lock);
  children_.erase(found);
}

// Tasks and checks alternate, so that neither starves the other.
void ChildWatcher::loop() {
  ::pthread_setname_np(::pthread_self(), "rcs-watch");
  Lock lock(mutex_);
  while (!is_stopping_) {
    const Mono until = next_check_at();
    const bool is_due = until <= mono_now();
    if (is_due) run_check(lock);
    if (task_ != nullptr) {
      run_task(lock);
    } else if (!is_due) {
      lock.unlock();
      has_work_.wait(until);
      lock.lock();
    }
  }
}

void ChildWatcher::run_task(Lock& lock) {
  const std::function<void()>& task = *task_;
  lock.unlock();
  task();
  lock.lock();
  task_ = nullptr;
  has_run_.notify_all();
}

void ChildWatcher::run_check(Lock& lock) {
  auto entry = due_.extract(due_.begin());
  Child& child = children_.at(entry.value().second);
  lock.unlock();
  entry.value().first = child.check();
  lock.lock();
  child.due_at = entry.value().first;
  due_.insert(std::move(entry));
  has_run_.notify_all();
}

}  // namespace raftcs::sys
