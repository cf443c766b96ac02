// interrupt.cpp: see interrupt.hpp.
#include "raftcs/process/interrupt.hpp"

#include <signal.h>

namespace tools {

namespace {
volatile sig_atomic_t g_interrupted = 0;
}

void catch_interrupts(bool once) {
  struct sigaction action {};
  action.sa_handler = [](int) { g_interrupted = 1; };
  if (once) action.sa_flags = static_cast<int>(SA_RESETHAND);
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
  struct sigaction before {};
  sigaction(SIGHUP, nullptr, &before);
  if (before.sa_handler != SIG_IGN) sigaction(SIGHUP, &action, nullptr);  // nohup ignores it
}

bool interrupted() { return g_interrupted != 0; }

}  // namespace tools
