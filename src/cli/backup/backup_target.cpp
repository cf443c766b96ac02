// backup_target.cpp: see backup_target.hpp.
#include "cli/backup/backup_target.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstring>
#include <filesystem>

#include "cli/process/interrupt.hpp"

namespace tools {

namespace {

namespace fs = std::filesystem;

constexpr uint64_t kSyncEveryBytes = 4 << 20;  // a server may share the disk
constexpr int kLinksMax = 40;                  // the kernel's limit on symbolic links

[[noreturn]] void fail_with_errno(const std::string& what) {
  throw LocalFailure(what + ": " + strerror(errno));
}

[[noreturn]] void refuse(const std::string& name, const std::string& what) {
  throw Failure(kUsage,
                name + " is " + what + ": give the name of a file, or - for the standard output");
}

// Returns N if the path resolves to /dev/fd/N, and otherwise -1.
int descriptor_at(const fs::path& path) {
  std::error_code error;
  const fs::path folder = fs::canonical(path.has_parent_path() ? path.parent_path() : ".", error);
  if (error || folder != fs::canonical("/proc/self/fd", error)) return -1;
  const std::string name = path.filename();
  int number = -1;
  const auto [end, bad] = std::from_chars(name.data(), name.data() + name.size(), number);
  return bad == std::errc() && end == name.data() + name.size() ? number : -1;
}

bool is_stream(const std::string& name, const struct stat& about) {
  if (S_ISDIR(about.st_mode)) refuse(name, "a directory");
  if (S_ISCHR(about.st_mode) || S_ISBLK(about.st_mode)) refuse(name, "a device");
  return !S_ISREG(about.st_mode);
}

Destination stream_of(const std::string& name, int number) {
  struct stat about{};
  const int own = ::fcntl(number, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
  if (own < 0 || ::fstat(own, &about) != 0) fail_with_errno("cannot write to " + name);
  // An open file counts as a stream too, and is written at its current offset.
  (void)is_stream(name, about);
  if ((::fcntl(own, F_GETFL) & O_ACCMODE) == O_RDONLY) refuse(name, "open for reading only");
  return {{}, own};
}

}  // namespace

Destination destination_of(const std::string& name) {
  if (name == "-") return stream_of("the standard output", STDOUT_FILENO);
  fs::path path = name;
  std::error_code error;
  for (int links = 0; links < kLinksMax; ++links) {
    if (const int number = descriptor_at(path); number >= 0) return stream_of(name, number);
    if (fs::is_symlink(fs::symlink_status(path, error))) {
      path = path.parent_path() / fs::read_symlink(path, error);
      continue;
    }
    struct stat about{};
    if (::stat(path.c_str(), &about) != 0 || !is_stream(name, about)) return {path, -1};
    const int own = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);  // waits for a reader
    if (own < 0) fail_with_errno("cannot write to " + name);
    return {{}, own};
  }
  refuse(name, "a dangling symbolic link");
}

NewFile::NewFile(const std::string& part) : part_(part) {
  fd_ = ::open(part_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (fd_ < 0) fail_with_errno("cannot create " + part_);
  if (::flock(fd_, LOCK_EX | LOCK_NB) != 0) {
    ::close(fd_);
    throw LocalFailure(part_ + " is being written by another process");
  }
  restart();
}

NewFile::~NewFile() {
  if (!done_) ::unlink(part_.c_str());
  ::close(fd_);
}

bool NewFile::restart() {
  if (::ftruncate(fd_, 0) != 0 || ::lseek(fd_, 0, SEEK_SET) != 0)
    fail_with_errno("cannot write " + part_);
  return true;
}

void NewFile::write(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = ::write(fd_, bytes.data(), bytes.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) fail_with_errno("cannot write " + part_);
    bytes.remove_prefix(static_cast<size_t>(n));
    unsynced_ += static_cast<uint64_t>(n);
  }
  if (unsynced_ >= kSyncEveryBytes) sync();
}

void NewFile::sync() {
  if (::fsync(fd_) != 0) fail_with_errno("cannot write " + part_);
  unsynced_ = 0;
}

void NewFile::publish(const std::string& path) {
  if (::rename(part_.c_str(), path.c_str()) != 0) fail_with_errno("cannot create " + path);
  done_ = true;
  sync_directory_of(path);
}

Stream::~Stream() { ::close(fd_); }

void Stream::write(std::string_view bytes) {
  has_begun_ = true;
  while (!bytes.empty()) {
    const ssize_t n = ::write(fd_, bytes.data(), bytes.size());
    if (n >= 0) {
      bytes.remove_prefix(static_cast<size_t>(n));
    } else if (errno == EAGAIN) {  // the pipe's creator made it non-blocking
      pollfd room{fd_, POLLOUT, 0};
      (void)::poll(&room, 1, -1);
    } else if (errno != EINTR) {
      fail_with_errno("the backup was aborted");
    }
    if (interrupted()) throw LocalFailure("interrupted: what was written is not a backup");
  }
}

void Stream::end() {
  if (::fsync(fd_) != 0 && errno != EINVAL && errno != EROFS) fail_with_errno("the backup is lost");
}

void sync_directory_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  const std::string folder = slash == std::string::npos ? "." : path.substr(0, slash + 1);
  int fd = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool is_unreadable = fd < 0 && errno == EACCES;  // then its whole file system is synced
  if (is_unreadable) fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  // EINVAL: the file system cannot sync directories.
  const bool synced =
      fd >= 0 && ((is_unreadable ? ::syncfs(fd) : ::fsync(fd)) == 0 || errno == EINVAL);
  if (fd >= 0) ::close(fd);
  if (!synced) fail_with_errno("cannot sync the directory of " + path);
}

}  // namespace tools
