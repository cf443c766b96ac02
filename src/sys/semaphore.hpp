// semaphore.hpp: one thread sleeps until another says so.
//
// A condition variable takes three system calls for that, and this takes two. The semaphore of
// libstdc++ 12 spins before it sleeps.
//
// Threads: any.
#pragma once

#include <semaphore.h>

#include <cerrno>
#include <ctime>

#include "base/time.hpp"

namespace raftcs::sys {

class Semaphore {
 public:
  Semaphore() { sem_init(&semaphore_, 0, 0); }
  ~Semaphore() { sem_destroy(&semaphore_); }
  Semaphore(const Semaphore&) = delete;
  Semaphore& operator=(const Semaphore&) = delete;

  void post() { sem_post(&semaphore_); }
  // May return early, for a signal. False: the deadline has passed.
  bool wait(Mono deadline) {
    if (deadline == Mono::never()) return sem_wait(&semaphore_) == 0 || errno == EINTR;
    const timespec at{deadline.ns / kNsPerSecond, deadline.ns % kNsPerSecond};
    return sem_clockwait(&semaphore_, CLOCK_MONOTONIC, &at) == 0 || errno == EINTR;
  }

 private:
  sem_t semaphore_{};
};

}  // namespace raftcs::sys
