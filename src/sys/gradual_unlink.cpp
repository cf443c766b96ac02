// gradual_unlink.cpp: see gradual_unlink.hpp.
#include "sys/gradual_unlink.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "sys/descriptors.hpp"

namespace raftcs::sys {
namespace {

constexpr off_t kUnlinkStepBytes = 4 << 20;

// The kernel grants a write lease only if no other descriptor or mapping has the file. It knows of
// all readers only on a local file system.
bool is_last_reference(int fd) {
  constexpr uint32_t kExt4 = 0xEF53, kXfs = 0x58465342;
  struct statfs volume;
  struct stat file;
  if (::fstatfs(fd, &volume) != 0 || ::fstat(fd, &file) != 0 || file.st_nlink != 0) return false;
  const auto type = static_cast<uint32_t>(volume.f_type);
  // An open through /proc would break the lease. The default signal for that ends the process.
  return (type == kExt4 || type == kXfs) && ::fcntl(fd, F_SETSIG, SIGURG) == 0 &&
         ::fcntl(fd, F_SETLEASE, F_WRLCK) == 0 && ::fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

// A hole at the end frees nothing, and takes no steps. The kernel finds data only forwards.
off_t end_of_data(int fd, off_t size) {
  off_t low = 0;
  const auto has_data_from = [fd](off_t at) {
    return ::lseek(fd, at, SEEK_DATA) >= 0 || errno != ENXIO;
  };
  if (has_data_from(size - 1)) return size;
  while (low < size) {
    const off_t middle = low + (size - low) / 2;
    has_data_from(middle) ? low = middle + 1 : size = middle;
  }
  return size;
}

}  // namespace

int gradual_unlink(const std::string& path, uint64_t* freed_bytes) {
  if (freed_bytes != nullptr) *freed_bytes = 0;
  struct stat info;
  if (::lstat(path.c_str(), &info) != 0 || !S_ISREG(info.st_mode) ||
      static_cast<uint64_t>(info.st_blocks) * 512 < kGradualUnlinkBytesMin)
    return ::unlink(path.c_str());
  const Descriptor file(open_retry(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK));
  if (::unlink(path.c_str()) != 0) return -1;
  if (file.get() < 0 || !is_last_reference(file.get())) return 0;
  // The sync makes a journal release each step's blocks. After an error, closing frees the rest.
  for (off_t size = info.st_size; size > 0;) {
    size = end_of_data(file.get(), size);
    size -= std::min(size, kUnlinkStepBytes);
    if (::ftruncate(file.get(), size) != 0 || ::fdatasync(file.get()) != 0) break;
    if (freed_bytes != nullptr) *freed_bytes = static_cast<uint64_t>(info.st_size - size);
  }
  return 0;
}

}  // namespace raftcs::sys
