// mailbox.hpp: a bounded blocking queue that either side can close. Threads: any.
#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include "raftcs_status.h"
#include "sys/clock.hpp"

namespace raftcs::capi {

// A negative timeout never expires.
inline Mono deadline_after(int64_t timeout_ms) {
  return timeout_ms < 0 ? Mono::never() : sys::mono_in_ms(timeout_ms);
}

template <class T>
class Mailbox {
 public:
  // OK, CLOSED or TIMED_OUT.
  raftcs_status_t put(T item, Mono deadline) {
    std::unique_lock hold(mutex_);
    while (!closed_ && items_.size() >= kItemsMax)
      if (!wait(hold, deadline)) return RAFTCS_ERR_TIMED_OUT;
    if (closed_) return RAFTCS_ERR_CLOSED;
    items_.push_back(std::move(item));
    hold.unlock();
    changed_.notify_all();
    return RAFTCS_OK;
  }

  // OK, TIMED_OUT, or CLOSED after the last item.
  raftcs_status_t take(Mono deadline, T* out) {
    std::unique_lock hold(mutex_);
    while (!closed_ && items_.empty())
      if (!wait(hold, deadline)) return RAFTCS_ERR_TIMED_OUT;
    if (items_.empty()) return RAFTCS_ERR_CLOSED;
    if (items_.size() >= kItemsMax) changed_.notify_all();
    *out = std::move(items_.front());
    items_.pop_front();
    return RAFTCS_OK;
  }

  void close() {
    const std::lock_guard hold(mutex_);
    closed_ = true;
    changed_.notify_all();
  }

  bool is_closed() {
    const std::lock_guard hold(mutex_);
    return closed_;
  }

 private:
  static constexpr size_t kItemsMax = 64;
  // Waits are capped so that wait_for does not overflow.
  static constexpr DurationNs kWaitMaxNs = 3600 * kNsPerSecond;

  bool wait(std::unique_lock<std::mutex>& hold, Mono deadline) {
    const Mono now = sys::mono_now();
    if (now >= deadline) return false;
    changed_.wait_for(hold, std::chrono::nanoseconds(std::min(deadline - now, kWaitMaxNs)));
    return true;
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<T> items_;
  bool closed_ = false;
};

}  // namespace raftcs::capi
