// forked_call.cpp: see forked_call.hpp.
#include "tools/common/forked_call.hpp"

#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <new>

#include "tools/common/api.hpp"

namespace tools {

// The memory that parent and child share.
struct Shared {
  Whereabouts place;
  std::atomic<bool> finished{false};
};

namespace {

constexpr int kLookMs = 100;  // how often a silent child is looked at

void copy(std::string_view from, char* to, size_t size) {
  const size_t n = std::min(from.size(), size - 1);
  std::memcpy(to, from.data(), n);
  to[n] = '\0';
}

Failure system_failure(const char* what) {
  return {kFailed, std::string("cannot start a process to run the plugin in: ") + what + ": " +
                       std::strerror(errno)};
}

// Anonymous memory that a forked child writes and its parent reads.
class SharedMemory {
 public:
  SharedMemory() {
    void* at =
        mmap(nullptr, sizeof(Shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (at == MAP_FAILED) throw system_failure("mmap");
    shared_ = new (at) Shared;
  }
  ~SharedMemory() { munmap(shared_, sizeof(Shared)); }
  SharedMemory(const SharedMemory&) = delete;
  SharedMemory& operator=(const SharedMemory&) = delete;
  Shared* operator->() const { return shared_; }
  Shared& operator*() const { return *shared_; }

 private:
  Shared* shared_;
};

void write_all(int fd, std::string_view text) {
  while (!text.empty()) {
    const ssize_t n = write(fd, text.data(), text.size());
    if (n < 0 && errno != EINTR) return;  // the parent is gone
    if (n > 0) text.remove_prefix(static_cast<size_t>(n));
  }
}

[[noreturn]] void be_child(pid_t parent, int fd, Shared& shared, const Work& work) {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(kFailed);  // the parent has already exited
  int code = kFailed;
  try {
    code = work(shared.place, [fd](std::string_view text) { write_all(fd, text); });
  } catch (const std::exception& error) {
    write_all(fd, error.what());
  }
  std::fflush(nullptr);
  shared.finished = true;
  _exit(code);
}

std::string seconds(int64_t ms) {
  return ms % 1000 == 0 ? std::to_string(ms / 1000) + " s" : std::to_string(ms) + " ms";
}

// Reads the child's output until it exits. Returns true if it was killed because the plugin hung.
bool follow(pid_t child, int fd, int64_t call_timeout_ms, const Shared& shared, std::string* said,
            int* status) {
  uint64_t moves = 0;
  int64_t moved_ms = mono_ms();
  bool open = true;
  while (true) {
    pollfd one{open ? fd : -1, POLLIN, 0};
    if (poll(&one, 1, open ? kLookMs : 1) > 0) {
      char part[4096];
      const ssize_t n = read(fd, part, sizeof part);
      if (n > 0) {
        said->append(part, static_cast<size_t>(n));
        continue;
      }
      open = n < 0 && errno == EINTR;  // at the end of the pipe the child is about to end
    }
    if (waitpid(child, status, WNOHANG) == child) return false;
    const int64_t now_ms = mono_ms();
    if (!shared.place.inside() || shared.place.moves() != moves) {
      moves = shared.place.moves();
      moved_ms = now_ms;
    } else if (now_ms - moved_ms >= call_timeout_ms) {
      kill(child, SIGKILL);
      waitpid(child, status, 0);
      return true;
    }
  }
}

std::string how_it_ended(int status) {
  if (!WIFSIGNALED(status))
    return "exited the process with code " + std::to_string(WEXITSTATUS(status));
  return std::string("crashed (") + strsignal(WTERMSIG(status)) + ")";
}

}  // namespace

void Whereabouts::enter(std::string_view function, std::string_view where) {
  copy(function, function_, sizeof function_);
  copy(where, where_, sizeof where_);
  moves_.fetch_add(1, std::memory_order_release);
}

void Whereabouts::leave() {
  function_[0] = '\0';
  moves_.fetch_add(1, std::memory_order_release);
}

std::string Whereabouts::text() const {
  if (!inside()) return "";
  std::string text = std::string(" in ") + function_;
  return where_[0] == '\0' ? text : text + " " + where_;
}

Ending run_apart(int64_t call_timeout_ms, const Work& work) {
  const SharedMemory shared;
  int ends[2];
  if (pipe(ends) != 0) throw system_failure("pipe");
  std::fflush(nullptr);  // else the child would write it a second time
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child < 0) throw system_failure("fork");
  if (child == 0) {
    close(ends[0]);
    be_child(parent, ends[1], *shared, work);
  }
  close(ends[1]);
  Ending ending;
  int status = 0;
  const bool hung = follow(child, ends[0], call_timeout_ms, *shared, &ending.said, &status);
  close(ends[0]);
  if (hung)
    ending.cut_short = "has not returned for " + seconds(call_timeout_ms);
  else if (!shared->finished || !WIFEXITED(status))
    ending.cut_short = how_it_ended(status);
  else
    ending.exit_code = WEXITSTATUS(status);
  if (!ending.cut_short.empty()) ending.cut_short += shared->place.text();
  return ending;
}

}  // namespace tools
