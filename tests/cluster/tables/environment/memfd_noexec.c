/* memfd_noexec.c: a preloaded vm.memfd_noexec, so that tests leave the machine's setting alone.
 *
 * MEMFD_NOEXEC is its value. With 0 this is a kernel before 6.3, which knows neither flag. */
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { FLAG_NOEXEC_SEAL = 0x8, FLAG_EXEC = 0x10, SEALED_MODE = 0666, EXECUTE_BITS = 0111 };

static int fail_with(int error) {
  errno = error;
  return -1;
}

int memfd_create(const char* name, unsigned flags) {
  const char* setting = getenv("MEMFD_NOEXEC");
  const int level = setting == NULL ? 0 : setting[0] - '0';
  const unsigned new_flags = flags & (FLAG_NOEXEC_SEAL | FLAG_EXEC);
  if (level == 0 && new_flags != 0) return fail_with(EINVAL);
  if (level == 2 && new_flags == FLAG_EXEC) return fail_with(EACCES);
  const unsigned wanted = level == 0 || new_flags == FLAG_EXEC ? FLAG_EXEC : FLAG_NOEXEC_SEAL;
  long fd = syscall(SYS_memfd_create, name, flags | wanted);
  if (fd >= 0 || errno != EINVAL) return (int)fd;
  fd = syscall(SYS_memfd_create, name, flags & ~new_flags);
  if (fd >= 0 && wanted == FLAG_NOEXEC_SEAL) syscall(SYS_fchmod, fd, SEALED_MODE);
  return (int)fd;
}

/* Stands in for the seal where the real kernel is too old to have it. */
int fchmod(int fd, mode_t mode) {
  struct stat file;
  if ((mode & EXECUTE_BITS) != 0 && fstat(fd, &file) == 0 && file.st_nlink == 0 &&
      (file.st_mode & EXECUTE_BITS) == 0)
    return fail_with(EPERM);
  return (int)syscall(SYS_fchmod, fd, mode);
}
