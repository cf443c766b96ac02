// interrupt.cpp: see interrupt.hpp.
#include "cli/process/interrupt.hpp"

#include <signal.h>
#include <unistd.h>

namespace tools {

namespace {
volatile sig_atomic_t g_interrupted = 0;

void handle_interrupts(void (*handler)(int), bool once) {
  struct sigaction action{};
  action.sa_handler = handler;
  if (once) action.sa_flags = static_cast<int>(SA_RESETHAND);
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
  struct sigaction before{};
  sigaction(SIGHUP, nullptr, &before);
  if (before.sa_handler != SIG_IGN) sigaction(SIGHUP, &action, nullptr);  // nohup ignores it
}
}  // namespace

void catch_interrupts(bool once) {
  handle_interrupts([](int) { g_interrupted = 1; }, once);
}

void exit_on_interrupts() {
  handle_interrupts([](int) { ::_exit(0); }, false);
}

bool interrupted() { return g_interrupted != 0; }

}  // namespace tools
