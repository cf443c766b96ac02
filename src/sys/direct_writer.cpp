// direct_writer.cpp: see direct_writer.hpp.
#include "sys/direct_writer.hpp"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>

namespace raftcs::sys {
namespace {

constexpr size_t kBufferBytesMax = 1 << 20;

constexpr uint64_t whole_blocks(uint64_t bytes) {
  return (bytes + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
}

// Maps the kernel's shared zero page, which takes no memory. The huge page is preferred: a virtual
// disk takes twice as long for a write that has hundreds of segments.
class Zeros {
 public:
  static constexpr size_t kHugePageBytes = 2 << 20;

  Zeros() {
    if (exist()) (void)::madvise(memory_, 2 * kHugePageBytes, MADV_HUGEPAGE);
  }
  ~Zeros() {
    if (exist()) (void)::munmap(memory_, 2 * kHugePageBytes);
  }
  Zeros(const Zeros&) = delete;
  Zeros& operator=(const Zeros&) = delete;

  bool exist() const { return memory_ != MAP_FAILED; }
  const void* huge_page() const {
    const size_t behind = reinterpret_cast<uintptr_t>(memory_) % kHugePageBytes;
    return static_cast<const uint8_t*>(memory_) + (kHugePageBytes - behind);
  }

 private:
  void* memory_ =
      ::mmap(nullptr, 2 * kHugePageBytes, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
};

// These two file systems write in place, and keep the page cache coherent for concurrent readers.
bool is_on_ext4_or_xfs(int fd) {
  struct statfs info{};
  return ::fstatfs(fd, &info) == 0 &&
         (info.f_type == EXT4_SUPER_MAGIC || info.f_type == XFS_SUPER_MAGIC);
}

}  // namespace

int DirectWriter::write(uint64_t offset, std::span<const File::Piece> pieces) {
  if (!begin()) return EINVAL;
  uint64_t end = offset;
  for (const File::Piece& piece : pieces) end += piece.size;
  // Padding the last block with zeros must not extend the file.
  if (end % kBlockBytes != 0 && whole_blocks(end) > file_bytes_) return EINVAL;
  return finish(write_copied(offset, pieces, end - offset), end);
}

int DirectWriter::write_zeros(uint64_t offset, uint64_t size) {
  if ((offset | size) % kBlockBytes != 0 || !begin()) return EINVAL;
  const Zeros zeros;
  if (!zeros.exist()) return EINVAL;
  const uint64_t end = offset + size;
  if (kept_at_ >= offset && kept_at_ < end) kept_at_.reset();
  int error = 0;
  for (; offset < end && error == 0; offset += Zeros::kHugePageBytes)
    error = write_blocks(offset, zeros.huge_page(),
                         std::min<uint64_t>(end - offset, Zeros::kHugePageBytes));
  return finish(error, end);
}

int DirectWriter::finish(int error, uint64_t end) {
  if (error == 0) file_bytes_ = std::max(file_bytes_, end);
  if (error == EINVAL) is_possible_ = false;  // the disk has larger blocks
  if (error != 0) pause();
  return error;
}

bool DirectWriter::begin() {
  if (is_on_) return true;
  if (!is_possible_) is_possible_ = is_on_ext4_or_xfs(fd_);
  struct stat info{};
  if (!*is_possible_ || ::fstat(fd_, &info) != 0) return false;
  file_bytes_ = static_cast<uint64_t>(info.st_size);
  is_on_ = ::fcntl(fd_, F_SETFL, O_DIRECT) == 0;
  is_possible_ = is_on_;
  return is_on_;
}

void DirectWriter::pause() {
  if (!is_on_ && !kept_at_) return;  // so threads may share a file that is never written directly
  if (is_on_) (void)::fcntl(fd_, F_SETFL, 0);
  is_on_ = false;
  kept_at_.reset();
}

int DirectWriter::write_copied(uint64_t offset, std::span<const File::Piece> pieces,
                               uint64_t bytes) {
  size_t filled = offset % kBlockBytes;
  uint64_t at = offset - filled;
  if (const int error = reserve(filled + bytes); error != 0) return error;
  uint8_t* const buffer = buffer_.get();
  if (filled > 0 && kept_at_ != at) {
    std::memset(buffer, 0, kBlockBytes);  // the file may end within this block
    while (::pread(fd_, buffer, kBlockBytes, static_cast<off_t>(at)) < 0)
      if (errno != EINTR) return errno;
  }
  kept_at_.reset();
  for (const File::Piece& piece : pieces) {
    for (size_t done = 0; done < piece.size;) {
      if (filled == buffer_bytes_) {
        if (const int error = write_blocks(at, buffer, filled); error != 0) return error;
        at += filled;
        filled = 0;
      }
      const size_t size = std::min(piece.size - done, buffer_bytes_ - filled);
      std::memcpy(buffer + filled, static_cast<const uint8_t*>(piece.data) + done, size);
      filled += size;
      done += size;
    }
  }
  const size_t size = whole_blocks(filled);
  std::memset(buffer + filled, 0, size - filled);
  if (const int error = write_blocks(at, buffer, size); error != 0 || size == 0) return error;
  std::memmove(buffer, buffer + size - kBlockBytes, kBlockBytes);
  kept_at_ = at + size - kBlockBytes;
  return 0;
}

int DirectWriter::write_blocks(uint64_t offset, const void* data, size_t size) const {
  for (size_t done = 0; done < size;) {
    const ssize_t n = ::pwrite(fd_, static_cast<const uint8_t*>(data) + done, size - done,
                               static_cast<off_t>(offset + done));
    if (n < 0 && errno == EINTR) continue;
    if (n <= 0) return n < 0 ? errno : EIO;
    done += static_cast<size_t>(n);
  }
  return 0;
}

// The buffer grows only to the largest write, so an idle node uses little memory. If no buffer can
// be allocated, returns EINVAL, and the caller writes through the page cache.
int DirectWriter::reserve(size_t bytes) {
  const size_t wanted = std::bit_ceil(std::clamp<size_t>(bytes, kBlockBytes, kBufferBytesMax));
  if (wanted <= buffer_bytes_) return 0;
  auto* larger = static_cast<uint8_t*>(std::aligned_alloc(kBlockBytes, wanted));
  if (larger == nullptr) return buffer_ != nullptr ? 0 : EINVAL;
  if (kept_at_) std::memcpy(larger, buffer_.get(), kBlockBytes);
  buffer_.reset(larger);
  buffer_bytes_ = wanted;
  return 0;
}

}  // namespace raftcs::sys
