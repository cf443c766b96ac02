// child_process.cpp: see child_process.hpp.
#include "sys/child_process.hpp"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <system_error>
#include <utility>

#include "sys/clock.hpp"
#include "sys/fork.hpp"
#include "sys/process_tree.hpp"
#include "sys/signals.hpp"
#include "sys/thread_error.hpp"

namespace raftcs::sys {
namespace {

constexpr int kLowestOwn = 10;  // above the descriptor numbers that the child receives
// The watcher measures again before the child can reach its memory limit at this rate.
constexpr uint64_t kGrowthBytesPerMs = 2 << 20;
constexpr uint64_t kLookMinMs = 10, kLookMaxMs = 250;

Status failed(const std::string& what, int error) {
  const std::string advice = error == EAGAIN ? kThreadLimitAdvice : open_files_hint(error);
  return {RAFTCS_ERR_RESOURCE_LIMIT, what + ": " + std::generic_category().message(error) + advice};
}

// Killed children that a debugger still holds; 0: a free place. Any further ones stay zombies.
std::array<std::atomic<pid_t>, 64> held_children{};

void hold_child(pid_t child) {
  for (std::atomic<pid_t>& place : held_children)
    if (pid_t none = 0; place.compare_exchange_strong(none, child)) return;
}

void reap_held_children() {
  for (std::atomic<pid_t>& place : held_children)
    if (const pid_t child = place.exchange(0);
        child != 0 && ::waitpid(child, nullptr, WNOHANG) == 0)
      hold_child(child);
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
                                                          int file, int socket,
                                                          ChildLimits limits) {
  reap_held_children();
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return failed("cannot create a pipe", errno);
  const Descriptor low_in(ends[0]), low_out(ends[1]);
  const int in = ::fcntl(low_in.get(), F_DUPFD_CLOEXEC, kLowestOwn);
  const Descriptor out(::fcntl(low_out.get(), F_DUPFD_CLOEXEC, kLowestOwn));
  const Descriptor given(::fcntl(file, F_DUPFD_CLOEXEC, kLowestOwn));
  const Descriptor link(socket < 0 ? -1 : ::fcntl(socket, F_DUPFD_CLOEXEC, kLowestOwn));
  std::unique_ptr<ChildProcess> child(new ChildProcess(in, std::move(limits)));
  if (in < 0 || out.get() < 0 || given.get() < 0 || (socket >= 0 && link.get() < 0))
    return failed("cannot pass a descriptor on", errno);
  ::fcntl(in, F_SETFL, O_NONBLOCK);

  std::vector<char*> words;
  words.reserve(arguments.size() + 1);
  for (const std::string& word : arguments) words.push_back(const_cast<char*>(word.c_str()));
  words.push_back(nullptr);
  const Setup setup(out.get(), given.get(), link.get());
  int error = 0;
  const auto spawn = [&] {
    error = ::posix_spawn(&child->pid_, words[0], setup.actions(), setup.attributes(), words.data(),
                          environ);
  };
  if (child->limits_.watcher != nullptr) {
    RCS_TRY(child->limits_.watcher->run(spawn));
  } else {
    spawn();
  }
  if (error != 0) return failed("cannot start " + arguments[0], error);
  child->ended_ = false;
  RCS_TRY(child->start_watching());
  return child;
}

ChildProcess::~ChildProcess() { end(); }

// Either end may be closed first, so each kills the group when the other closes. The kernel
// remembers the group itself and not its id, so it never signals a group that reuses the id.
Status ChildProcess::start_watching() {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return failed("cannot create a socket", errno);
  own_end_.reset(ends[0]);
  ended_end_.reset(ends[1]);
  for (const int each : ends) {
    close_in_children(each);
    ::fcntl(each, F_SETOWN, -pid_);
    ::fcntl(each, F_SETSIG, SIGKILL);
    ::fcntl(each, F_SETFL, O_ASYNC);
  }
  observed_.pause_ms = kLookMinMs;
  if (limits_.watcher != nullptr) {
    if (clockid_t clock{}; ::clock_getcpuclockid(pid_, &clock) == 0) observed_.cpu_clock = clock;
    limits_.watcher->add(this, mono_in_ms(kLookMinMs), [this] { return check_shared(); });
    return Status::ok();
  }
  try {
    const BlockedSignals blocked;
    watcher_ = std::thread([this] { watch(); });
  } catch (const std::system_error& error) {
    return failed("cannot start a thread", error.code().value());
  }
  return Status::ok();
}

// An error means that this process ignores SIGCHLD, or that other code in it has reaped the child.
bool ChildProcess::is_running() const {
  siginfo_t found{};
  return ::waitid(P_PID, pid_, &found, WEXITED | WNOWAIT | WNOHANG) == 0 && found.si_pid == 0;
}

void ChildProcess::kill() const {
  if (is_running()) ::kill(-pid_, SIGKILL);
}

bool ChildProcess::has_outgrown(uint64_t bytes) {
  if (limits_.memory_bytes != 0 && bytes > limits_.memory_bytes) is_outgrown_ = true;
  return is_outgrown_;
}

// The child's output closes shortly before it exits.
void ChildProcess::watch() {
  ::pthread_setname_np(::pthread_self(), "rcs-watch");
  pollfd ends[] = {{ended_end_.get(), POLLIN, 0}, {output_.get(), 0, 0}};
  while (true) {
    ::poll(ends, 2, static_cast<int>(observed_.pause_ms));
    if (ends[0].revents != 0 || !is_running()) break;
    inspect();
    enforce_limits();
    if (ends[1].revents == 0) continue;
    ends[1].fd = -1;
    observed_.pause_ms = 1;
  }
  ::shutdown(own_end_.get(), SHUT_RDWR);
}

// Checks are due at multiples of their pause, so that idle children share one wake-up.
Mono ChildProcess::check_shared() {
  if (may_have_changed()) {
    if (!is_running()) {
      report_exit();
      ::shutdown(own_end_.get(), SHUT_RDWR);
      return Mono::never();
    }
    inspect();
  }
  enforce_limits();
  const Mono now = mono_now();
  const DurationNs pause_ns = static_cast<DurationNs>(observed_.pause_ms) * kNsPerMs;
  return now + (pause_ns - now.ns % pause_ns);
}

void ChildProcess::report_exit() const {
  if (!limits_.on_exit) return;
  std::optional<int> state;  // as waitpid() encodes it; musl has no W_EXITCODE for that
  if (siginfo_t found{}; ::waitid(P_PID, pid_, &found, WEXITED | WNOWAIT | WNOHANG) == 0)
    state = found.si_code == CLD_EXITED ? found.si_status << 8 : found.si_status;
  try {
    limits_.on_exit(*this, exit_of(state));
  } catch (const std::exception&) {
    return;  // Memory has run out. The owner still finds that the child has ended.
  }
}

// A process cannot grow, fork, stop or exit without running, and reading /proc costs far more.
bool ChildProcess::may_have_changed() {
  timespec used{};
  if (!observed_.cpu_clock || ::clock_gettime(*observed_.cpu_clock, &used) != 0) return true;
  const DurationNs cpu_ns = used.tv_sec * kNsPerSecond + used.tv_nsec;
  return std::exchange(observed_.cpu_ns, cpu_ns) != cpu_ns || observed_.tree.has_descendants ||
         observed_.tree.is_stopped;
}

void ChildProcess::inspect() {
  ProcessTree& tree = observed_.tree;
  tree = {};
  try {
    tree = inspect_process_tree(pid_);
    if (tree.memory_bytes != 0) memory_bytes_ = tree.memory_bytes;  // an exiting child has none
    siginfo_t found{};                                              // needs no /proc
    ::waitid(P_PID, pid_, &found, WSTOPPED | WNOWAIT | WNOHANG);
    tree.is_stopped = tree.is_stopped || found.si_pid != 0;
    const bool stays_stopped = tree.is_stopped && observed_.stopped_ns > 0;
    if (limits_.on_stopped && observed_.is_stop_reported != stays_stopped) {
      limits_.on_stopped(stays_stopped);
      observed_.is_stop_reported = stays_stopped;
    }
  } catch (const std::exception&) {
    observed_.cpu_ns = -1;  // Memory has run out, and the next check tries again.
  }
}

// The time that the child spends stopped is a sum of pauses, so stopping and continuing all
// processes together does not count.
void ChildProcess::enforce_limits() {
  const ProcessTree& tree = observed_.tree;
  uint64_t& pause_ms = observed_.pause_ms;
  observed_.stopped_ns =
      tree.is_stopped ? observed_.stopped_ns + static_cast<DurationNs>(pause_ms) * kNsPerMs : 0;
  if (observed_.stopped_ns > limits_.stopped_ns) is_stopped_too_long_ = true;
  if (has_outgrown(tree.memory_bytes) || is_stopped_too_long_) ::kill(-pid_, SIGKILL);
  pause_ms = std::min(2 * pause_ms, kLookMaxMs);
  if (const uint64_t limit = limits_.memory_bytes; limit != 0) {
    const uint64_t room = limit - std::min(limit, tree.memory_bytes);
    pause_ms = std::min(pause_ms, std::max(room / kGrowthBytesPerMs, kLookMinMs));
  }
}

bool ChildProcess::has_ended() {
  if (!ended_ && !is_running()) end();
  return ended_;
}

bool ChildProcess::fits_in_memory() {
  if (ended_ || limits_.memory_bytes == 0 || mono_now() < measure_at_) return true;
  measure_at_ = mono_in_ms(kLookMinMs);
  if (has_outgrown(inspect_process_tree(pid_).memory_bytes)) end();
  return !ended_;
}

// Until the child is reaped, its pid cannot be reused. This process reaps the rest of the group
// only if it is PID 1, as in a container.
void ChildProcess::end() {
  if (std::exchange(ended_, true)) return;
  if (siginfo_t found{}; ::waitid(P_PID, pid_, &found, WEXITED | WNOWAIT | WNOHANG) == 0)
    for (const pid_t each : {pid_, -pid_}) ::kill(each, SIGKILL);
  ::shutdown(own_end_.get(), SHUT_RDWR);
  if (watcher_.joinable()) watcher_.join();
  if (limits_.watcher != nullptr) limits_.watcher->remove(this);
  if (!reap()) return hold_child(pid_);
  while (::getpid() == 1 && (::waitpid(-pid_, nullptr, 0) > 0 || errno == EINTR)) continue;
}

// A traced child is reported to its debugger first, which may be waiting for its user. So this
// cannot block in waitpid(). Returns false if a debugger holds the child.
bool ChildProcess::reap() {
  constexpr useconds_t kPauseFirstUs = 50, kPauseMaxUs = 10'000;
  for (useconds_t pause_us = kPauseFirstUs;; pause_us = std::min(pause_us * 3 / 2, kPauseMaxUs)) {
    int state = 0;
    const pid_t found = ::waitpid(pid_, &state, WNOHANG);
    if (found > 0) state_ = state;
    if (found != 0) return true;
    try {
      if (pause_us == kPauseMaxUs && is_traced()) break;
    } catch (const std::exception&) {
      pause_us = kPauseFirstUs;  // Memory has run out, and a later round asks again.
    }
    ::usleep(pause_us);
  }
  state_ = SIGKILL;
  return false;
}

ChildExit ChildProcess::exit_of(std::optional<int> state) const {
  if (is_outgrown_)
    return {.text = "ran out of memory (plugins.memory_bytes)", .is_outgrown = true};
  const int signal = state && WIFSIGNALED(*state) ? WTERMSIG(*state) : 0;
  ChildExit exit{.text = {}, .was_killed_externally = signal == SIGKILL || signal == SIGTERM};
  if (is_stopped_too_long_)
    exit.text = "was killed because a signal had stopped it";
  else if (!state)
    exit.text =
        "exited or crashed; its status is unknown, because this program ignores SIGCHLD or reaps "
        "all children";
  else if (signal != 0)
    exit.text = "was killed by signal " + std::to_string(signal) + " (" + ::strsignal(signal) + ")";
  else
    exit.text = "exited with code " + std::to_string(WEXITSTATUS(*state));
  return exit;
}

}  // namespace raftcs::sys
