// semaphore.hpp: blocks one thread until another signals it.
//
// A condition variable takes three system calls for that, and this takes two. The semaphore of
// libstdc++ 12 spins before it sleeps, and sem_t has no monotonic deadline on musl or glibc 2.28.
//
// Threads: any.
#pragma once

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstdint>
#include <ctime>

#include "base/time.hpp"

namespace raftcs::sys {

class Semaphore {
 public:
  void post() {
    ++count_;
    futex(FUTEX_WAKE_PRIVATE, 1, nullptr);
  }
  // May return early, for a signal. False: the deadline has passed.
  bool wait(Mono deadline) {
    const timespec at{deadline.ns / kNsPerSecond, deadline.ns % kNsPerSecond};
    const timespec* until = deadline == Mono::never() ? nullptr : &at;
    while (!try_take())
      if (futex(FUTEX_WAIT_BITSET_PRIVATE, 0, until) != 0 && errno != EAGAIN) return errno == EINTR;
    return true;
  }

 private:
  bool try_take() {
    for (uint32_t seen = count_; seen > 0;)
      if (count_.compare_exchange_weak(seen, seen - 1)) return true;
    return false;
  }
  long futex(int operation, uint32_t value, const timespec* until) {
    return ::syscall(SYS_futex, &count_, operation, value, until, nullptr, FUTEX_BITSET_MATCH_ANY);
  }

  std::atomic<uint32_t> count_{0};
};

}  // namespace raftcs::sys
