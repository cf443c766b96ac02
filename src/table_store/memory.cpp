// memory.cpp: see memory.hpp.
#include "table_store/memory.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "sys/memory_file.hpp"

namespace raftcs::store {
namespace {

constexpr uint64_t kStatBlockBytes = 512;

// UBSan needs a descriptor to check the virtual call of std::error_category, and none may be left.
Status memory_error(const char* what) {
  const int error = errno;
  return {RAFTCS_ERR_NO_MEMORY, std::string("cannot ") + what + " the memory of a table service: " +
                                    std::strerror(error) + sys::open_files_hint(error)};
}

}  // namespace

Memory::Memory() : bases_(std::make_unique_for_overwrite<uint8_t*[]>(kSegmentsMax)) {}

Result<std::shared_ptr<Memory>> Memory::create(Content content) {
  std::shared_ptr<Memory> memory(new Memory());
  memory->writer_ = ::getpid();
  // The file ends below the limit, because a stray write at the limit would raise SIGXFSZ.
  const uint64_t allowed_bytes = std::max<uint64_t>(sys::file_size_limit_bytes(), 1) - 1;
  memory->capacity_bytes_ = std::min(kCapacityBytesMax, allowed_bytes / kFrameBytes * kFrameBytes);
  const char* name = content == Content::tables ? "raftcs-tables" : "raftcs-tables-saved";
  const int fd = sys::create_memory_file(name, memory->capacity_bytes_);
  if (fd < 0) return memory_error("create");
  memory->for_writer_.reset(fd);
  if (content == Content::saved_rows) return memory;

  int read_only = sys::reopen_read_only(fd);
  // Without /proc, workers share the writer's open file, which also refuses write().
  if (read_only < 0 && (errno == ENOENT || errno == EACCES || errno == EPERM))
    read_only = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  if (read_only < 0) return memory_error("share");
  memory->for_readers_.reset(read_only);
  return memory;
}

std::shared_ptr<Memory> Memory::open_read_only(int fd) {
  std::shared_ptr<Memory> memory(new Memory());
  memory->for_readers_.reset(fd);
  return memory;
}

bool Memory::is_address_space_limited() {
  rlimit limit{};
  return ::getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY;
}

// Every pin owns the writer's Memory, so no worker reads any more. A forked child shares the file
// with its parent, and must leave it alone.
Memory::~Memory() {
  for (size_t i = 0; i < segments(); ++i) ::munmap(bases_[i], kSegmentBytes);
  if (writer_ == ::getpid() && segments() > 0) discard(0, end_of_segments(segments()));
}

Offset Memory::end_of_segments(size_t count) const {
  return std::min(count * kSegmentBytes, capacity_bytes_);
}

Status Memory::map_segments(size_t count) {
  if (count > kSegmentsMax)
    return {RAFTCS_ERR_NO_MEMORY, "the tables of a service have reached their limit of 1 TiB"};
  const bool is_writer = writer_ != 0;
  for (size_t i = segments(); i < count; ++i) {
    const Offset offset = i * kSegmentBytes;
    if (offset >= capacity_bytes_)
      return {RAFTCS_ERR_NO_MEMORY,
              "the tables of a service have reached the file size limit of this process, at " +
                  std::to_string(capacity_bytes_) +
                  " bytes. Raise the limit (ulimit -f) and restart the node"};
    void* base =
        ::mmap(nullptr, kSegmentBytes, is_writer ? PROT_READ | PROT_WRITE : PROT_READ, MAP_SHARED,
               is_writer ? for_writer_.get() : fd(), static_cast<off_t>(offset));
    if (base == MAP_FAILED) return memory_error("map");
    ::madvise(base, kSegmentBytes, MADV_NOHUGEPAGE);  // huge pages would refill discarded frames
    bases_[i] = static_cast<uint8_t*>(base);
    mapped_.store(i + 1, std::memory_order_relaxed);
  }
  return Status::ok();
}

// A failure only leaves the frames in use.
void Memory::discard(Offset offset, uint64_t bytes) const {
  (void)::fallocate(for_writer_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    static_cast<off_t>(offset), static_cast<off_t>(bytes));
}

uint64_t Memory::resident_bytes() const {
  struct stat file{};
  if (::fstat(writer_ != 0 ? for_writer_.get() : fd(), &file) != 0) return 0;
  return static_cast<uint64_t>(file.st_blocks) * kStatBlockBytes;
}

}  // namespace raftcs::store
