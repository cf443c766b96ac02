// cached_pid.cpp: getpid() without a system call, for the whole program (decision 0066).
//
// libzmq calls it whenever one of its threads wakes another: fifty times for a durable write.
#include <pthread.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>

namespace {

constexpr bool kIsNoexceptInLibc = noexcept(getpid());  // in glibc, but not in musl

std::atomic<pid_t> cached_pid{0};  // 0 before main(), and in a forked child

pid_t pid_from_kernel() { return static_cast<pid_t>(syscall(SYS_getpid)); }

[[gnu::constructor]] void cache_pid() {
  if (pthread_atfork(nullptr, nullptr, [] { cached_pid = 0; }) == 0) cached_pid = pid_from_kernel();
}

}  // namespace

extern "C" [[gnu::visibility("default")]] pid_t getpid() noexcept(kIsNoexceptInLibc) {
  const pid_t cached = cached_pid.load(std::memory_order_relaxed);
  return cached != 0 ? cached : pid_from_kernel();
}
