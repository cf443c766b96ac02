// signals.hpp: the signal mask of the library's threads.
//
// Asynchronous signals belong to the application. Faults stay unblocked: the kernel kills a process
// that faults with the signal blocked, without running its crash handler or sanitizer.
#pragma once

#include <pthread.h>

#include <csignal>
#include <initializer_list>

namespace raftcs::sys {

// Sets the mask of the calling thread, and returns the previous mask.
inline sigset_t block_signals() {
  sigset_t blocked;
  sigset_t previous;
  sigfillset(&blocked);
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS})
    sigdelset(&blocked, fault);
  pthread_sigmask(SIG_SETMASK, &blocked, &previous);
  return previous;
}

// A thread that starts in this scope inherits the mask, so no signal can reach it at any time.
class BlockedSignals {
 public:
  BlockedSignals() : previous_(block_signals()) {}
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &previous_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;
  const sigset_t& previous() const { return previous_; }

 private:
  const sigset_t previous_;
};

}  // namespace raftcs::sys
