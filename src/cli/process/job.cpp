// job.cpp: see job.hpp.
#include "cli/process/job.hpp"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "tools/common/api.hpp"

namespace tools {

namespace {
volatile pid_t g_behind = 0;
}

void fork_behind_shell_job() {
  const pid_t job = getpid();
  const pid_t child = fork();
  if (child < 0) throw Failure(kFailed, std::string("fork: ") + strerror(errno));
  if (child == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != job) _exit(kFailed);  // the parent has already exited
    return;
  }
  g_behind = child;
  struct sigaction pass_on{};
  pass_on.sa_handler = [](int number) { kill(g_behind, number); };
  for (const int each : {SIGINT, SIGTERM, SIGHUP, SIGQUIT}) {
    struct sigaction before{};
    sigaction(each, nullptr, &before);
    if (before.sa_handler != SIG_IGN) sigaction(each, &pass_on, nullptr);  // nohup ignores it
  }
  siginfo_t end{};  // the child is not reaped, so its pid cannot be reused
  while (waitid(P_PID, static_cast<id_t>(child), &end, WEXITED | WNOWAIT) != 0 && errno == EINTR) {
  }
  _exit(end.si_code == CLD_EXITED ? end.si_status : 128 + end.si_status);
}

}  // namespace tools
