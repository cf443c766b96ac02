/* eight_cores.c: preloaded, it shows a process eight cores and no cgroup. */
#define _GNU_SOURCE
#include <linux/fcntl.h> /* <fcntl.h> may rename open(), or define it inline */
#include <sched.h>
#include <stdarg.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int open(const char* path, int flags, ...);
int open64(const char* path, int flags, ...) __attribute__((alias("open")));

int open(const char* path, int flags, ...) {
  va_list more;
  va_start(more, flags);
  const int has_mode = (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE;
  const int mode = has_mode ? va_arg(more, int) : 0;
  va_end(more);
  if (strcmp(path, "/proc/self/cgroup") == 0) path = "/dev/null";
  return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}

int sched_getaffinity(pid_t pid, size_t size, cpu_set_t* mask) {
  (void)pid;
  CPU_ZERO_S(size, mask);
  for (size_t core = 0; core < 8; ++core) CPU_SET_S(core, size, mask);
  return 0;
}
