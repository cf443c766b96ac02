// close_descriptors.hpp: closefrom() for every C library and kernel.
#pragma once

#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>

#ifndef SYS_close_range
#define SYS_close_range 436  // on x86-64 and aarch64; older headers lack it
#endif

namespace tools {

// Safe between fork and exec.
inline void close_descriptors_from(int first) {
  if (syscall(SYS_close_range, first, ~0U, 0) == 0) return;
  // Linux before 5.9. Containers may set a limit of a billion, which would take minutes.
  constexpr rlim_t kDescriptorsMax = 1 << 20;
  rlimit limit{kDescriptorsMax, kDescriptorsMax};
  getrlimit(RLIMIT_NOFILE, &limit);
  const auto end = static_cast<int>(std::min(limit.rlim_cur, kDescriptorsMax));
  for (int fd = first; fd < end; ++fd) close(fd);
}

}  // namespace tools
