// memory_file.cpp: see memory_file.hpp.
#include "sys/memory_file.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <string>

#include "sys/descriptors.hpp"

namespace raftcs::sys {
namespace {

constexpr int kFixedSizeSeals = F_SEAL_GROW | F_SEAL_SHRINK | F_SEAL_SEAL;
constexpr unsigned kMemfdExec = 0x10;  // MFD_EXEC, which older headers lack

}  // namespace

uint64_t file_size_limit_bytes() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_FSIZE, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY) return UINT64_MAX;
  return limit.rlim_cur;
}

// With O_APPEND, Linux sends even pwrite() to the end of the file, where the seal refuses it.
int create_memory_file(const char* name, uint64_t bytes) {
  const int fd = ::memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING);
  if (fd < 0) return -1;
  if (::ftruncate(fd, static_cast<off_t>(bytes)) == 0 && ::fchmod(fd, S_IRUSR) == 0 &&
      ::fcntl(fd, F_SETFL, O_APPEND) == 0 && ::fcntl(fd, F_ADD_SEALS, kFixedSizeSeals) == 0)
    return fd;
  const int error = errno;
  ::close(fd);
  errno = error;
  return -1;
}

// Kernels before 6.3 do not know the flag, and vm.memfd_noexec=2 forbids it.
int create_code_file(const char* name) {
  const int fd = ::memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING | kMemfdExec);
  return fd >= 0 ? fd : ::memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING);
}

int reopen_read_only(int fd) {
  return open_retry("/proc/thread-self/fd/" + std::to_string(fd), O_RDONLY);
}

bool seal_contents(int fd) { return ::fcntl(fd, F_ADD_SEALS, kFixedSizeSeals | F_SEAL_WRITE) == 0; }

}  // namespace raftcs::sys
