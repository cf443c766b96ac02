// process_id.cpp: see process_id.hpp.
#include "sys/process_id.hpp"

#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <new>

namespace raftcs::sys {

namespace {

using KnownId = std::atomic<pid_t>;

// Allocates the id on a page that fork() zeroes. Returns null if the kernel cannot do that.
KnownId* make_known_id() {
  const auto size = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  void* page = mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (page == MAP_FAILED) return nullptr;
  if (madvise(page, size, MADV_WIPEONFORK) == 0) return new (page) KnownId(0);
  munmap(page, size);
  return nullptr;
}

}  // namespace

pid_t process_id() {
  static KnownId* const known = make_known_id();
  const auto ask = [] { return static_cast<pid_t>(syscall(SYS_getpid)); };
  if (known == nullptr) return ask();
  pid_t id = known->load(std::memory_order_relaxed);
  if (id == 0) known->store(id = ask(), std::memory_order_relaxed);
  return id;
}

}  // namespace raftcs::sys
