// child_process.cpp: see child_process.hpp.
#include "sys/child_process.hpp"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <system_error>

#ifndef SYS_pidfd_open  // older headers; the numbers are those of x86-64 and aarch64
#define SYS_pidfd_open 434
#endif
#ifndef SYS_pidfd_send_signal
#define SYS_pidfd_send_signal 424
#endif

namespace raftcs::sys {
namespace {

constexpr int kLowestOwn = 10;            // above those that the child gets
constexpr unsigned kWholeGroup = 1 << 2;  // PIDFD_SIGNAL_PROCESS_GROUP, since Linux 6.9

Status failed(const std::string& what, int error) {
  return {RAFTCS_ERR_RESOURCE_LIMIT,
          what + ": " + std::generic_category().message(error) + open_files_hint(error)};
}

// Descriptors and signals of a child.
class Setup {
 public:
  Setup(int output, int file, int socket) {
    posix_spawn_file_actions_init(&actions_);
    posix_spawn_file_actions_addopen(&actions_, 0, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&actions_, output, 1);
    posix_spawn_file_actions_adddup2(&actions_, output, 2);
    posix_spawn_file_actions_adddup2(&actions_, file, ChildProcess::kFileDescriptor);
    if (socket >= 0)
      posix_spawn_file_actions_adddup2(&actions_, socket, ChildProcess::kFileDescriptor + 1);
    posix_spawnattr_init(&attributes_);
    sigset_t set;
    sigemptyset(&set);
    posix_spawnattr_setsigmask(&attributes_, &set);
    sigfillset(&set);
    posix_spawnattr_setsigdefault(&attributes_, &set);
    posix_spawnattr_setpgroup(&attributes_, 0);
    posix_spawnattr_setflags(
        &attributes_, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  }
  ~Setup() {
    posix_spawn_file_actions_destroy(&actions_);
    posix_spawnattr_destroy(&attributes_);
  }
  Setup(const Setup&) = delete;
  Setup& operator=(const Setup&) = delete;
  const posix_spawn_file_actions_t* actions() const { return &actions_; }
  const posix_spawnattr_t* attributes() const { return &attributes_; }

 private:
  posix_spawn_file_actions_t actions_;
  posix_spawnattr_t attributes_;
};

}  // namespace

Result<std::unique_ptr<ChildProcess>> ChildProcess::start(const std::vector<std::string>& arguments,
                                                          int file, int socket) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return failed("cannot create a pipe", errno);
  const Descriptor low_in(ends[0]), low_out(ends[1]);
  const int in = ::fcntl(low_in.get(), F_DUPFD_CLOEXEC, kLowestOwn);
  const Descriptor out(::fcntl(low_out.get(), F_DUPFD_CLOEXEC, kLowestOwn));
  const Descriptor given(::fcntl(file, F_DUPFD_CLOEXEC, kLowestOwn));
  const Descriptor link(socket < 0 ? -1 : ::fcntl(socket, F_DUPFD_CLOEXEC, kLowestOwn));
  std::unique_ptr<ChildProcess> child(new ChildProcess(in));
  if (in < 0 || out.get() < 0 || given.get() < 0 || (socket >= 0 && link.get() < 0))
    return failed("cannot pass a descriptor on", errno);
  ::fcntl(in, F_SETFL, O_NONBLOCK);

  std::vector<char*> words;
  words.reserve(arguments.size() + 1);
  for (const std::string& word : arguments) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  const Setup setup(out.get(), given.get(), link.get());
  const int error = ::posix_spawn(&child->pid_, words[0], setup.actions(), setup.attributes(),
                                  words.data(), environ);
  if (error != 0) return failed("cannot start " + arguments[0], error);
  child->ended_ = false;
  child->handle_.reset(static_cast<int>(::syscall(SYS_pidfd_open, child->pid_, 0)));
  return child;
}

ChildProcess::~ChildProcess() { end(); }

void ChildProcess::wait(int flags) {
  while (!ended_) {
    siginfo_t found{};
    const int error = ::waitid(P_PID, pid_, &found, WEXITED | WNOWAIT | flags) == 0 ? 0 : errno;
    if (error == 0 && found.si_pid == 0) return;  // it runs
    if (error == EINTR) continue;
    ended_ = true;
    if (error == 0)
      end_group();
    else  // this process ignores how its children end, or somebody else in it has waited
      ::syscall(SYS_pidfd_send_signal, handle_.get(), SIGKILL, nullptr, kWholeGroup);
  }
}

// Until the child is waited for, its number is no stranger's. What it left behind is ours to wait
// for where this process is the first one of a container.
void ChildProcess::end_group() {
  ::kill(-pid_, SIGKILL);
  while (::waitpid(pid_, &state_, 0) < 0 && errno == EINTR) {
  }
  while (::waitpid(-pid_, nullptr, 0) > 0 || errno == EINTR) {
  }
}

bool ChildProcess::has_ended() {
  wait(WNOHANG);
  return ended_;
}

void ChildProcess::end() {
  if (has_ended()) return;
  // Somebody else in this process may have waited for it by now: the handle is of no stranger.
  if (handle_.get() >= 0)
    ::syscall(SYS_pidfd_send_signal, handle_.get(), SIGKILL, nullptr, 0);
  else
    ::kill(pid_, SIGKILL);
  wait(0);
}

std::string ChildProcess::how_it_ended() const {
  if (WIFSIGNALED(state_)) {
    const int signal = WTERMSIG(state_);
    return "was killed by signal " + std::to_string(signal) + " (" + ::strsignal(signal) + ")";
  }
  return "exited with code " + std::to_string(WEXITSTATUS(state_));
}

bool ChildProcess::was_ended_by_others() const {
  return WIFSIGNALED(state_) && (WTERMSIG(state_) == SIGKILL || WTERMSIG(state_) == SIGTERM);
}

}  // namespace raftcs::sys
