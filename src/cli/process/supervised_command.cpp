// supervised_command.cpp: see supervised_command.hpp. Only async-signal-safe functions are called
// between fork and exec: other threads of the parent may have held any lock.
#include "cli/process/supervised_command.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "tools/common/api.hpp"
#include "tools/common/close_descriptors.hpp"

namespace tools {

namespace {

constexpr int kLookAgainMs = 10;
constexpr int kLeftoversGraceMs = 2'000;  // for what the command left running in its group

int code_of(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status); }

constexpr int kEnds[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};  // the keeper outlives them

// Only the foreground process group may read from a terminal.
void give_terminal(pid_t group) {
  signal(SIGTTOU, SIG_IGN);
  tcsetpgrp(STDIN_FILENO, group);
}

[[noreturn]] void become(char* const* words, bool foreground, const sigset_t& mask) {
  setpgid(0, 0);
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (foreground) give_terminal(getpid());
  for (int each : {SIGPIPE, SIGCHLD, SIGTTOU, SIGTSTP, SIGINT, SIGTERM, SIGHUP, SIGQUIT})
    signal(each, SIG_DFL);
  sigprocmask(SIG_SETMASK, &mask, nullptr);
  execvp(words[0], words);
  const int error = errno;
  const char* why = strerror(error);
  for (const char* part : {"raftcs: ", static_cast<const char*>(words[0]), ": ", why, "\n"})
    if (write(STDERR_FILENO, part, strlen(part)) < 0) break;
  _exit(error == ENOENT ? 127 : 126);
}

// The keeper's signal handlers use these variables.
volatile pid_t g_kept = 0;
volatile sig_atomic_t g_foreground = 0;  // the command has the terminal
volatile sig_atomic_t g_continued = 0;

void stop_command(int) { kill(-g_kept, SIGTSTP); }

// The shell continues its job, in the foreground or the background.
void continue_command(int) {
  const int error = errno;
  g_continued = 1;
  if (tcgetpgrp(STDIN_FILENO) == getpgrp()) {
    give_terminal(g_kept);
    g_foreground = 1;
  }
  kill(-g_kept, SIGCONT);
  errno = error;
}

// Ctrl-Z has stopped the command. The shell watches only its own job, which is this group, so this
// group stops too until the shell continues it.
void stop_with_command(int signal_number) {
  const sig_atomic_t foreground = g_foreground;
  if (signal_number == SIGSTOP && foreground == 0) return;  // sent by a process, not by Ctrl-Z
  g_continued = 0;
  g_foreground = 0;
  signal(SIGTSTP, SIG_DFL);
  kill(0, SIGTSTP);  // returns when the job continues, or at once in an orphaned group
  signal(SIGTSTP, stop_command);
  if (g_continued != 0) return;
  g_foreground = foreground;
  const bool wants_terminal = signal_number == SIGTTIN || signal_number == SIGTTOU;
  if (!wants_terminal) kill(-g_kept, SIGCONT);
}

[[noreturn]] void keep(pid_t parent, pid_t command, bool foreground) {
  g_kept = command;
  g_foreground = foreground ? 1 : 0;
  const int gone = SIGRTMIN;
  signal(gone, [](int) {
    kill(-g_kept, SIGKILL);
    _exit(128 + SIGKILL);
  });
  prctl(PR_SET_PDEATHSIG, gone);
  if (getppid() != parent) raise(gone);  // it exited before the death signal was set
  signal(SIGCONT, continue_command);
  signal(SIGTSTP, stop_command);
  int status = 0;
  for (;;) {
    const pid_t who = waitpid(command, &status, WUNTRACED);
    if (who == command && WIFSTOPPED(status))
      stop_with_command(WSTOPSIG(status));
    else if (who >= 0 || errno != EINTR)
      break;
  }
  signal(SIGTSTP, SIG_DFL);
  signal(SIGCONT, SIG_DFL);
  if (g_foreground != 0) give_terminal(getpgrp());
  kill(-command, SIGTERM);
  for (int ms = 0; waitpid(-command, nullptr, WNOHANG) >= 0; ms += kLookAgainMs) {
    if (ms >= kLeftoversGraceMs) kill(-command, SIGKILL);
    poll(nullptr, 0, kLookAgainMs);
  }
  _exit(code_of(status));
}

}  // namespace

SupervisedCommand::SupervisedCommand(const std::vector<std::string>& words) {
  std::vector<char*> list;
  list.reserve(words.size() + 1);
  for (const std::string& word : words) list.push_back(const_cast<char*>(word.c_str()));
  list.push_back(nullptr);
  int group_pipe[2];  // a pipe for the process group id
  if (pipe2(group_pipe, O_CLOEXEC) != 0)
    throw Failure(kFailed, std::string("pipe: ") + strerror(errno));
  const pid_t parent = getpid();
  const bool foreground = isatty(STDIN_FILENO) != 0 && tcgetpgrp(STDIN_FILENO) == getpgrp();
  signal(SIGCHLD, SIG_DFL);  // if it were ignored, exits could not be observed
  // Block these signals, so that they stay pending until the command is ready for them.
  sigset_t ends, mask;
  sigemptyset(&ends);
  for (int each : kEnds) sigaddset(&ends, each);
  pthread_sigmask(SIG_BLOCK, &ends, &mask);
  keeper_ = fork();
  if (keeper_ == 0) {
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    const pid_t command = fork();
    if (command == 0) become(list.data(), foreground, mask);
    for (int each : kEnds) signal(each, SIG_IGN);
    sigprocmask(SIG_SETMASK, &mask, nullptr);
    if (command < 0) _exit(126);
    setpgid(command, command);
    if (write(group_pipe[1], &command, sizeof command) != sizeof command) kill(command, SIGKILL);
    close_descriptors_from(STDERR_FILENO + 1);  // the parent's connections and pipes
    keep(parent, command, foreground);
  }
  const int error = errno;
  pthread_sigmask(SIG_SETMASK, &mask, nullptr);
  close(group_pipe[1]);
  // A signal may arrive before the command's process group is known, and is forwarded afterwards.
  ssize_t got = 0;
  while (keeper_ > 0 && (got = read(group_pipe[0], &group_, sizeof group_)) < 0 && errno == EINTR) {
  }
  if (got != sizeof group_) group_ = -1;
  close(group_pipe[0]);
  if (keeper_ < 0) throw Failure(kFailed, std::string("fork: ") + strerror(error));
}

SupervisedCommand::~SupervisedCommand() {
  if (running()) end(0);
}

bool SupervisedCommand::running() {
  if (ended_) return false;
  int status = 0;
  const pid_t got = waitpid(keeper_, &status, WNOHANG);
  if (got == 0 || (got < 0 && errno == EINTR)) return true;
  exit_code_ = got < 0 ? 255 : code_of(status);
  ended_ = true;
  return false;
}

void SupervisedCommand::send(int signal) const {
  if (!ended_ && group_ > 0) kill(-group_, signal);
}

void SupervisedCommand::end(int64_t grace_ms) {
  send(SIGTERM);
  send(SIGCONT);  // a stopped process cannot handle the signal
  if (!ended_) kill(keeper_, SIGCONT);
  for (int64_t end_ms = mono_ms() + grace_ms; running(); poll(nullptr, 0, kLookAgainMs))
    if (mono_ms() >= end_ms) send(SIGKILL);
}

}  // namespace tools
