// backtrace.hpp: programs that run plugins write a backtrace to stderr when they crash.
#pragma once

#include <signal.h>
#include <unistd.h>

#include <initializer_list>

#ifdef __GLIBC__
#include <execinfo.h>
#endif

namespace tools {

#ifdef __GLIBC__
inline void write_backtrace_and_die(int fault) {
  constexpr int kFramesMax = 32;
  constexpr char kPrefix[] = "  at ";  // isolated::Program knows it
  // stderr may be a full pipe, and the process must not outlive its crash.
  sigset_t timeout;
  sigemptyset(&timeout);
  sigaddset(&timeout, SIGALRM);
  signal(SIGALRM, SIG_DFL);
  sigprocmask(SIG_UNBLOCK, &timeout, nullptr);
  alarm(5);
  void* frames[kFramesMax];
  const int count = backtrace(frames, kFramesMax);
  (void)!write(STDERR_FILENO, "\n", 1);
  for (int i = 1; i < count; ++i) {
    (void)!write(STDERR_FILENO, kPrefix, sizeof kPrefix - 1);
    backtrace_symbols_fd(&frames[i], 1, STDERR_FILENO);
  }
  raise(fault);  // SA_RESETHAND has restored the default action
}

// Leaves existing handlers, such as a sanitizer's, in place. A stack overflow is reported only in
// the calling thread.
inline void write_backtrace_on_crash() {
  void* frame = nullptr;
  backtrace(&frame, 1);  // the first call loads the unwinder, which is unsafe in a handler
  static char stack[64 << 10];
  stack_t alternate{};
  if (sigaltstack(nullptr, &alternate) == 0 && (alternate.ss_flags & SS_DISABLE) != 0) {
    alternate = {};
    alternate.ss_sp = stack;
    alternate.ss_size = sizeof stack;
    sigaltstack(&alternate, nullptr);
  }
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT}) {
    struct sigaction action{};
    if (sigaction(fault, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    action.sa_handler = write_backtrace_and_die;
    action.sa_flags = static_cast<int>(SA_ONSTACK | SA_RESETHAND);
    sigaction(fault, &action, nullptr);
  }
}
#else
inline void write_backtrace_on_crash() {}  // musl has no backtrace()
#endif

}  // namespace tools
