// posix_file_system.cpp: the file operations of storage on Linux.
//
// Every transfer is a loop: a system call may be interrupted or move less than asked
// (PS-12). Nothing else is repeated; in particular a failed fdatasync is reported once and
// for all (PS-02). Descriptors are O_CLOEXEC, so that a program started by a plugin does
// not keep the directory locked. An error names the call, the path and the errno text;
// "no space" and "quota exceeded" become RAFTCS_ERR_NO_SPACE, an unreadable sector
// RAFTCS_ERR_CORRUPT, all else RAFTCS_ERR_IO. Opening for want of descriptors or memory does
// nothing and may succeed the next time, as with a full disk: NO_SPACE too, with the cause in the
// text. Only where something is opened for writing that was there, a step came before that is not
// done twice (LogFiles::retire): that stays RAFTCS_ERR_IO, and has the kept descriptors against it.
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <system_error>
#include <utility>

#include "sys/descriptors.hpp"
#include "sys/direct_writer.hpp"
#include "sys/file_system.hpp"
#include "sys/fork.hpp"
#include "sys/gradual_unlink.hpp"

namespace raftcs::sys {
namespace {

constexpr size_t kTransferBytesMax = size_t{1} << 30;  // Linux moves below 2 GiB per call
constexpr size_t kPiecesMax = 512;                     // of one call; the kernel allows 1024

Status failure(int error, const char* call, const std::string& path) {
  const bool full = error == ENOSPC || error == EDQUOT;
  const std::string what = std::generic_category().message(error);
  return {full ? RAFTCS_ERR_NO_SPACE : RAFTCS_ERR_IO, std::string(call) + " " + path + ": " + what};
}

Status failed_open(int error, const char* call, const std::string& path) {
  const Status status = failure(error, call, path);
  const bool wanting = error == EMFILE || error == ENFILE || error == ENOMEM;
  return wanting ? Status(RAFTCS_ERR_NO_SPACE, status.text() + open_files_hint(error)) : status;
}

// What ext4, xfs and btrfs say of a sector or a checksum that is bad.
Status failed_read(int error, const std::string& path) {
  const Status status = failure(error, "reading", path);
  const bool lost = error == EIO || error == EBADMSG || error == EUCLEAN;
  return lost ? Status(RAFTCS_ERR_CORRUPT, status.text()) : status;
}

// btrfs reads compressed and inline extents through the page cache, even with O_DIRECT.
bool may_ignore_direct_reads(int fd) {
  constexpr uint32_t kBtrfsMagic = 0x9123683E;
  struct statfs volume;
  return ::fstatfs(fd, &volume) == 0 && static_cast<uint32_t>(volume.f_type) == kBtrfsMagic;
}

class PosixFile final : public File {
 public:
  PosixFile(int fd, std::string path) : fd_(fd), path_(std::move(path)), direct_(fd) {}

  Result<size_t> read_at(uint64_t offset, void* out, size_t size) override {
    if (bypasses_cache_) return read_uncached(offset, out, size);
    direct_.pause();
    auto* at = static_cast<uint8_t*>(out);
    size_t done = 0;
    while (done < size) {
      const ssize_t n = ::pread(fd_.get(), at + done, std::min(size - done, kTransferBytesMax),
                                static_cast<off_t>(offset + done));
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return failed_read(errno, path_);
      if (n == 0) break;
      done += static_cast<size_t>(n);
    }
    return done;
  }

  Status write_at(uint64_t offset, const void* data, size_t size) override {
    direct_.pause();
    const auto* at = static_cast<const uint8_t*>(data);
    size_t done = 0;
    while (done < size) {
      const ssize_t n = ::pwrite(fd_.get(), at + done, std::min(size - done, kTransferBytesMax),
                                 static_cast<off_t>(offset + done));
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return failure(errno, "writing", path_);
      if (n == 0) return failure(EIO, "writing", path_);
      done += static_cast<size_t>(n);
    }
    return Status::ok();
  }

  Status write_pieces_at(uint64_t offset, const std::vector<Piece>& pieces) override {
    direct_.pause();
    iovec io[kPiecesMax];
    size_t piece = 0, within = 0;  // the first byte not yet written
    while (piece < pieces.size()) {
      size_t count = 0, bytes = 0;
      for (size_t i = piece; i < pieces.size() && count < kPiecesMax; ++i) {
        const size_t skip = i == piece ? within : 0;
        const size_t size = std::min(pieces[i].size - skip, kTransferBytesMax - bytes);
        if (size == 0 && bytes == kTransferBytesMax) break;
        io[count++] = {const_cast<uint8_t*>(static_cast<const uint8_t*>(pieces[i].data)) + skip,
                       size};
        bytes += size;
      }
      ssize_t n = 0;
      if (bytes > 0)
        n = ::pwritev(fd_.get(), io, static_cast<int>(count), static_cast<off_t>(offset));
      if (n < 0 && errno == EINTR) continue;
      if (n < 0) return failure(errno, "writing", path_);
      if (n == 0 && bytes > 0) return failure(EIO, "writing", path_);
      offset += static_cast<uint64_t>(n);
      size_t left = static_cast<size_t>(n);
      while (piece < pieces.size() && left >= pieces[piece].size - within) {
        left -= pieces[piece++].size - within;
        within = 0;
      }
      within += left;
    }
    return Status::ok();
  }

  Result<bool> write_direct_at(uint64_t offset, const std::vector<Piece>& pieces) override {
    return was_written(direct_.write(offset, pieces));
  }
  Result<bool> write_zeros_direct_at(uint64_t offset, uint64_t size) override {
    return was_written(direct_.write_zeros(offset, size));
  }

  Status sync_data() override {
    if (sync_for_holes_ && !sync_for_holes_->is_ok()) return *sync_for_holes_;  // PS-02
    for (;;) {
      if (::fdatasync(fd_.get()) == 0) return Status::ok();
      if (errno != EINTR) return failure(errno, "syncing", path_);
    }
  }

  void write_back(uint64_t offset, uint64_t size) override {
    (void)::sync_file_range(fd_.get(), static_cast<off_t>(offset), static_cast<off_t>(size),
                            SYNC_FILE_RANGE_WRITE);
  }

  Status lock_shared() override {
    if (::flock(fd_.get(), LOCK_SH | LOCK_NB) == 0 || errno != EWOULDBLOCK) return Status::ok();
    return {RAFTCS_ERR_BUSY, path_ + " is being removed"};
  }
  bool lock_alone() override { return ::flock(fd_.get(), LOCK_EX | LOCK_NB) == 0; }

  Status truncate(uint64_t size) override {
    direct_.pause();
    for (;;) {
      if (::ftruncate(fd_.get(), static_cast<off_t>(size)) == 0) return Status::ok();
      if (errno != EINTR) return failure(errno, "resizing", path_);
    }
  }

  Result<uint64_t> size() override {
    struct stat info;
    if (::fstat(fd_.get(), &info) != 0) return failure(errno, "examining", path_);
    return static_cast<uint64_t>(info.st_size);
  }

  Status drop_cache() override {
    const int error = ::posix_fadvise(fd_.get(), 0, 0, POSIX_FADV_DONTNEED);
    // Advice that a file system does not know is no error of the disk.
    if (error != 0 && error != EINVAL && error != ENOSYS) return failure(error, "rereading", path_);
    return Status::ok();
  }

  // Without O_DIRECT, only the pages that nobody has mapped can be read again.
  void bypass_cache() override {
    bypasses_cache_ = ::fcntl(fd_.get(), F_SETFL, O_DIRECT) == 0;
    if (!bypasses_cache_) (void)drop_cache();
  }

  // Older OpenZFS reports data that is not synced as a hole.
  uint64_t next_data(uint64_t offset) override {
    if (!sync_for_holes_) {
      if (seek_data(offset) == offset) return offset;
      sync_for_holes_ = sync_data();
    }
    return sync_for_holes_->is_ok() ? seek_data(offset) : offset;
  }

 private:
  uint64_t seek_data(uint64_t offset) {
    const off_t found = ::lseek(fd_.get(), static_cast<off_t>(offset), SEEK_DATA);
    return found >= 0 ? static_cast<uint64_t>(found) : errno == ENXIO ? UINT64_MAX : offset;
  }

  // O_DIRECT reads whole blocks, into aligned memory.
  Result<size_t> read_uncached(uint64_t offset, void* out, size_t size) {
    struct alignas(kBlockBytes) Block {
      uint8_t bytes[kBlockBytes];
    };
    const size_t skip = offset % kBlockBytes, count = (skip + size + kBlockBytes - 1) / kBlockBytes;
    const auto blocks = std::make_unique_for_overwrite<Block[]>(count);
    const auto evict = [&] {
      (void)::posix_fadvise(fd_.get(), static_cast<off_t>(offset - skip),
                            static_cast<off_t>(count * kBlockBytes), POSIX_FADV_DONTNEED);
    };
    if (may_ignore_direct_reads(fd_.get())) evict();
    ssize_t n = 0;
    do {
      n = ::pread(fd_.get(), blocks.get(), count * kBlockBytes, static_cast<off_t>(offset - skip));
    } while (n < 0 && errno == EINTR);
    if (n < 0 && errno != EINVAL) return failed_read(errno, path_);
    if (n >= static_cast<ssize_t>(skip + size)) {
      ::memcpy(out, reinterpret_cast<const uint8_t*>(blocks.get()) + skip, size);
      return size;
    }
    // The end of the file, a short read, or a disk with larger blocks.
    (void)::fcntl(fd_.get(), F_SETFL, 0);
    bypasses_cache_ = false;
    evict();
    const Result<size_t> read = read_at(offset, out, size);
    bypass_cache();
    return read;
  }

  Result<bool> was_written(int error) const {
    if (error == 0 || error == EINVAL) return error == 0;
    return failure(error, "writing", path_);
  }

  Descriptor fd_;
  std::string path_;
  DirectWriter direct_;
  bool bypasses_cache_ = false;
  std::optional<Status> sync_for_holes_;  // made before the first hole is reported
};

class DirectoryLock final : public FileSystem::Lock {
 public:
  explicit DirectoryLock(std::shared_ptr<KeptDescriptors> kept) : kept_(std::move(kept)) {
    kept_->begin();
  }
  // The lock belongs to the open file, which a child shares just after a fork: closing would leave
  // it locked meanwhile, and unlocking in the child would end the parent's.
  ~DirectoryLock() override {
    if (owner_ == ::getpid())
      for (const Descriptor* fd : {&file_, &fd_})
        if (fd->get() >= 0) (void)::flock(fd->get(), LOCK_UN);
    for (const Descriptor* fd : {&file_, &fd_}) inherit_in_children(fd->get());
    kept_->end();
  }
  Descriptor& descriptor() { return fd_; }
  Descriptor& file() { return file_; }

 private:
  const pid_t owner_ = ::getpid();
  Descriptor fd_{-1};
  Descriptor file_{-1};  // in the directory, where that itself cannot be locked for all hosts
  const std::shared_ptr<KeptDescriptors> kept_;
};

class PosixFileSystem final : public FileSystem {
 public:
  explicit PosixFileSystem(bool other_hosts) : other_hosts_(other_hosts) {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode) override {
    const int flags = mode == OpenMode::read         ? O_RDONLY
                      : mode == OpenMode::read_write ? O_RDWR
                                                     : O_RDWR | O_CREAT | O_EXCL;
    kept_->fill();
    const bool create = mode == OpenMode::create;
    const int fd = create ? open_retry(path, flags) : kept_->open_existing(path, flags);
    if (fd < 0) {
      const Status status = failed_open(errno, create ? "creating" : "opening", path);
      return mode == OpenMode::read_write ? Status(RAFTCS_ERR_IO, status.text()) : status;
    }
    return std::unique_ptr<File>(std::make_unique<PosixFile>(
        mode == OpenMode::read ? fd : move_to_high_number(fd), path));
  }

  Result<bool> exists(const std::string& path) override {
    struct stat info;
    if (::stat(path.c_str(), &info) == 0) return true;
    if (errno == ENOENT || errno == ENOTDIR) return false;
    return failure(errno, "examining", path);
  }

  Status make_directories(const std::string& path) override {
    for (size_t at = 1; at <= path.size(); ++at) {
      if (at != path.size() && path[at] != '/') continue;
      const std::string part = path.substr(0, at);
      if (::mkdir(part.c_str(), 0750) == 0) {
        RCS_TRY(sync_directory(parent_of(part)));
      } else if (errno != EEXIST) {
        return failure(errno, "creating directory", part);
      }
    }
    struct stat info;
    if (::stat(path.c_str(), &info) != 0) return failure(errno, "examining", path);
    if (!S_ISDIR(info.st_mode)) return failure(ENOTDIR, "creating directory", path);
    return Status::ok();
  }

  Result<std::vector<std::string>> list(const std::string& directory) override {
    DIR* stream = ::opendir(directory.c_str());
    if (stream == nullptr) return failed_open(errno, "listing", directory);
    std::vector<std::string> names;
    errno = 0;
    while (const dirent* entry = ::readdir(stream)) {
      const std::string name = entry->d_name;
      if (name != "." && name != "..") names.push_back(name);
      errno = 0;
    }
    const int error = errno;
    ::closedir(stream);
    if (error != 0) return failure(error, "listing", directory);
    std::sort(names.begin(), names.end());
    return names;
  }

  Status rename(const std::string& from, const std::string& to) override {
    if (::rename(from.c_str(), to.c_str()) != 0)
      return failure(errno, "renaming", from + " to " + to);
    return Status::ok();
  }

  Status remove(const std::string& path) override {
    if (gradual_unlink(path) != 0) return failure(errno, "removing", path);
    return Status::ok();
  }

  Status sync_directory(const std::string& path) override {
    kept_->fill();
    const auto fd = kept_->directory(path);
    if (!fd) return failed_open(errno, "opening directory", path);
    for (;;) {
      if (::fsync(fd->get()) == 0) return Status::ok();
      if (errno != EINTR) return failure(errno, "syncing directory", path);
    }
  }

  Result<FileInfo> info(const std::string& path) override {
    struct stat found;
    if (::lstat(path.c_str(), &found) != 0) {
      const int error = errno;
      const Status status = failure(error, "examining", path);
      return error == ENOENT || error == ENOTDIR ? Status(RAFTCS_ERR_NOT_FOUND, status.text())
                                                 : status;
    }
    return FileInfo{S_ISREG(found.st_mode)   ? FileInfo::Kind::file
                    : S_ISDIR(found.st_mode) ? FileInfo::Kind::directory
                                             : FileInfo::Kind::other,
                    static_cast<uint64_t>(found.st_size), found.st_nlink, found.st_ino,
                    found.st_mtim.tv_sec * int64_t{1'000'000'000} + found.st_mtim.tv_nsec,
                    static_cast<uint64_t>(std::min<off_t>(found.st_size, found.st_blocks * 512)),
                    static_cast<uint16_t>(found.st_mode & 0777)};
  }

  // EPERM and ENOTSUP: the file system has no modes, so it would not have kept the engine's either.
  Status set_mode(const std::string& path, uint16_t mode) override {
    if (::chmod(path.c_str(), mode) == 0 || errno == EPERM || errno == ENOTSUP) return Status::ok();
    return failure(errno, "changing the mode of", path);
  }

  Status create_directory(const std::string& path) override {
    if (::mkdir(path.c_str(), 0750) != 0) return failure(errno, "creating directory", path);
    return Status::ok();
  }

  Status remove_directory(const std::string& path) override {
    if (::rmdir(path.c_str()) != 0) return failure(errno, "removing directory", path);
    return Status::ok();
  }

  Status link(const std::string& from, const std::string& to) override {
    if (::link(from.c_str(), to.c_str()) == 0) return Status::ok();
    const int error = errno;
    const Status status = failure(error, "linking", from + " to " + to);
    const bool has_none = error == EPERM || error == ENOTSUP || error == ENOSYS;
    return has_none ? Status(RAFTCS_ERR_UNSUPPORTED, status.text()) : status;
  }

  Result<uint64_t> free_bytes(const std::string& path) override {
    struct statvfs info;
    for (;;) {
      if (::statvfs(path.c_str(), &info) == 0) break;
      if (errno != EINTR) return failure(errno, "asking for the free space of", path);
    }
    return static_cast<uint64_t>(info.f_bavail) * info.f_frsize;
  }

  bool overwrites_in_place(const std::string& path) override {
    constexpr uint32_t kBtrfs = 0x9123683E, kBcachefs = 0xCA451A4E, kZfs = 0x2FC12FC1;
    struct statfs info;
    if (::statfs(path.c_str(), &info) != 0) return false;
    const auto type = static_cast<uint32_t>(info.f_type);
    return type != kBtrfs && type != kBcachefs && type != kZfs;
  }

  uint64_t boot() override {
    auto file = open("/proc/sys/kernel/random/boot_id", OpenMode::read);
    char text[36] = {};  // a UUID
    const auto size = file ? (*file)->read_at(0, text, sizeof text) : file.status();
    return size ? std::hash<std::string_view>()({text, *size}) : 0;
  }

  // On the directory itself: there is no lock file that could be copied or left behind. Network
  // file systems have locks between hosts for files only, so there a file is locked as well.
  Result<std::unique_ptr<Lock>> lock(const std::string& directory) override {
    // Made first: what has no memory for it locks nothing.
    auto lock = std::make_unique<DirectoryLock>(kept_);
    lock->descriptor().reset(open_retry(directory, O_RDONLY | O_DIRECTORY));
    if (lock->descriptor().get() < 0) return failed_open(errno, "opening directory", directory);
    RCS_TRY(lock_descriptor(lock->descriptor(), directory));
    if (!other_hosts_ && !is_on_network(lock->descriptor())) return as_lock(std::move(lock));
    const std::string path = directory + "/" + kLockFileName;
    lock->file().reset(open_retry(path, O_RDWR | O_CREAT));
    if (lock->file().get() < 0) return failed_open(errno, "opening", path);
    RCS_TRY(lock_descriptor(lock->file(), directory));
    return as_lock(std::move(lock));
  }

 private:
  static Result<std::unique_ptr<Lock>> as_lock(std::unique_ptr<DirectoryLock> lock) {
    return std::unique_ptr<Lock>(std::move(lock));
  }
  static Status lock_descriptor(const Descriptor& fd, const std::string& directory) {
    close_in_children(fd.get());
    while (::flock(fd.get(), LOCK_EX | LOCK_NB) != 0) {
      if (errno == EWOULDBLOCK)
        return {RAFTCS_ERR_BAD_STATE, "the directory " + directory + " is in use by another node"};
      if (errno != EINTR) return failure(errno, "locking", directory);
    }
    return Status::ok();
  }
  static bool is_on_network(const Descriptor& directory) {
    constexpr uint32_t kNfs = 0x6969, kSmb2 = 0xFE534D42, kCifs = 0xFF534D42;
    struct statfs info;
    if (::fstatfs(directory.get(), &info) != 0) return false;
    const auto type = static_cast<uint32_t>(info.f_type);
    return type == kNfs || type == kSmb2 || type == kCifs;
  }

  const bool other_hosts_;
  const std::shared_ptr<KeptDescriptors> kept_ = std::make_shared<KeptDescriptors>();

  static std::string parent_of(const std::string& path) {
    const size_t slash = path.find_last_of('/');
    if (slash == std::string::npos) return ".";
    return slash == 0 ? "/" : path.substr(0, slash);
  }
};

}  // namespace

std::unique_ptr<FileSystem> posix_file_system(bool other_hosts) {
  return std::make_unique<PosixFileSystem>(other_hosts);
}

}  // namespace raftcs::sys
