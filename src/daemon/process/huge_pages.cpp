// huge_pages.cpp: disables huge pages while a stateful program is small.
//
// malloc_conf.cpp requests huge pages. Each thread's arena starts with one or two, so an idle node
// would waste 25 MiB. A thread monitors the process size, and exits once it has enabled them.
#include "daemon/process/huge_pages.hpp"

#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cstdio>
#include <cstring>
#include <ctime>

namespace {

constexpr size_t kSmallBytes = 16 << 20;  // of anonymous memory
constexpr unsigned kLookEveryS = 1;
constexpr timespec kCpuBetweenLooks{.tv_sec = 0, .tv_nsec = 2'000'000};
constexpr int kCollapse = 25;  // MADV_COLLAPSE, which the C library may not know yet

// This must precede the first allocation, so it runs before main() and all constructors.
void forbid_huge_pages(int, char**, char**) { prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0); }
[[gnu::section(".preinit_array"), gnu::used]] void (*g_forbid)(int, char**,
                                                               char**) = forbid_huge_pages;

bool is_small() {
  FILE* file = std::fopen("/proc/self/statm", "re");
  if (file == nullptr) return false;
  size_t resident = 0, of_files = 0;
  // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): the kernel writes them.
  const bool is_known = std::fscanf(file, "%*u %zu %zu", &resident, &of_files) == 2;
  std::fclose(file);
  const auto page = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return is_known && (resident - of_files) * page < kSmallBytes;
}

// Collapses existing memory into huge pages: it is used most, and the kernel would take minutes.
// Only regions that the allocator has marked, so stacks stay small. Linux before 6.1 rejects the
// call, and collapses them later by itself.
void make_huge() {
  FILE* file = std::fopen("/proc/self/smaps", "re");
  if (file == nullptr) return;
  char line[512];
  void* from = nullptr;
  size_t bytes = 0;
  while (std::fgets(line, sizeof line, file) != nullptr) {
    void *begin = nullptr, *end = nullptr;
    if (std::sscanf(line, "%p-%p ", &begin, &end) == 2) {
      from = begin;
      bytes = static_cast<size_t>(static_cast<char*>(end) - static_cast<char*>(begin));
    }
    if (std::strncmp(line, "VmFlags:", 8) == 0 && std::strstr(line, " hg") != nullptr)
      madvise(from, bytes, kCollapse);
  }
  std::fclose(file);
}

void* allow_when_large(void*) {
  while (is_small()) {
    // A process cannot grow without running, and a node may have thousands of idle ones.
    clock_nanosleep(CLOCK_PROCESS_CPUTIME_ID, 0, &kCpuBetweenLooks, nullptr);
    sleep(kLookEveryS);
  }
  if (prctl(PR_SET_THP_DISABLE, 0, 0, 0, 0) == 0) make_huge();
  return nullptr;
}

}  // namespace

void tools::allow_huge_pages_when_large() {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);  // signals are for the program's own threads
  pthread_t thread;
  if (pthread_create(&thread, nullptr, allow_when_large, nullptr) == 0)
    pthread_detach(thread);
  else
    prctl(PR_SET_THP_DISABLE, 0, 0, 0, 0);
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}
