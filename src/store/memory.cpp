// memory.cpp: see memory.hpp.
#include "store/memory.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <system_error>

#include "base/check.hpp"

namespace raftcs::store {
namespace {

constexpr uint64_t kBlockBytesMin = 256, kSystemPageBytes = 4096;
// Free blocks beyond this, and beyond a quarter of the used ones, go back to the system.
constexpr uint64_t kFreeBytesKept = 16 << 20;
constexpr uint64_t kTrimBytes = 1 << 20;  // about a millisecond of work

Offset take_last(std::vector<Offset>* offsets) {
  const Offset offset = offsets->back();
  offsets->pop_back();
  return offset;
}

Status memory_error(const char* what) {
  const int error = errno;
  return {RAFTCS_ERR_NO_MEMORY, std::string("cannot ") + what + " the memory of a table service: " +
                                    std::generic_category().message(error) +
                                    sys::open_files_hint(error)};
}

struct SizeClass {
  size_t index;
  uint64_t bytes;
};

SizeClass class_of(uint64_t bytes) {
  const uint64_t below = std::max(bytes, kBlockBytesMin) - 1;
  const auto shift = static_cast<unsigned>(std::bit_width(below)) - 3;
  const uint64_t quarters = (below >> shift) + 1;
  return {size_t{4} * shift + quarters - 5, quarters << shift};
}

}  // namespace

Memory::Memory(int fd, bool is_writable)
    : file_(fd),
      is_writable_(is_writable),
      bases_(std::make_unique_for_overwrite<uint8_t*[]>(kSegmentsMax)) {}

Result<std::shared_ptr<Memory>> Memory::create() {
  const int fd = ::memfd_create("raftcs-tables", MFD_CLOEXEC);
  if (fd < 0) return memory_error("create");
  return std::shared_ptr<Memory>(new Memory(fd, true));
}

std::shared_ptr<Memory> Memory::open_read_only(int fd) {
  return std::shared_ptr<Memory>(new Memory(fd, false));
}

Memory::~Memory() {
  for (size_t i = 0; i < segments(); ++i) ::munmap(bases_[i], kSegmentBytes);
}

Status Memory::map_segments(size_t count) {
  if (count > kSegmentsMax)
    return {RAFTCS_ERR_NO_MEMORY, "the tables of a service have reached their limit of 1 TiB"};
  for (size_t i = segments(); i < count; ++i) {
    const auto offset = static_cast<off_t>(i * kSegmentBytes);
    if (is_writable_ && ::ftruncate(fd(), offset + static_cast<off_t>(kSegmentBytes)) != 0)
      return memory_error("enlarge");
    void* base = ::mmap(nullptr, kSegmentBytes, is_writable_ ? PROT_READ | PROT_WRITE : PROT_READ,
                        MAP_SHARED, fd(), offset);
    if (base == MAP_FAILED) return memory_error("map");
    bases_[i] = static_cast<uint8_t*>(base);
    mapped_.store(i + 1, std::memory_order_relaxed);
  }
  return Status::ok();
}

// A failure only leaves the pages in use.
void Memory::discard(Offset offset, uint64_t bytes) const {
  (void)::fallocate(fd(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(offset),
                    static_cast<off_t>(bytes));
}

Status Allocator::reserve() { return memory_.map_segments((end_ >> Memory::kSegmentBits) + 2); }

Offset Allocator::allocate(uint64_t bytes) {
  const SizeClass size = class_of(bytes);
  used_bytes_ += size.bytes;
  if (size.index < free_.size()) {
    FreeBlocks& blocks = free_[size.index];
    if (!blocks.resident.empty()) return free_bytes_ -= size.bytes, take_last(&blocks.resident);
    if (!blocks.discarded.empty()) return take_last(&blocks.discarded);
  }
  const auto align = [this](uint64_t to) { end_ = (end_ + to - 1) / to * to; };
  if (size.bytes % kSystemPageBytes == 0) align(kSystemPageBytes);
  if (end_ % Memory::kSegmentBytes + size.bytes > Memory::kSegmentBytes)
    align(Memory::kSegmentBytes);
  end_ += size.bytes;
  RCS_CHECK(end_ <= memory_.segments() * Memory::kSegmentBytes);
  return end_ - size.bytes;
}

void Allocator::release(Offset offset, uint64_t bytes) {
  const SizeClass size = class_of(bytes);
  RCS_CHECK(offset != 0 && offset + size.bytes <= end_ && size.bytes <= used_bytes_);
  if (size.index >= free_.size()) free_.resize(size.index + 1);
  free_[size.index].bytes = size.bytes;
  free_[size.index].resident.push_back(offset);
  used_bytes_ -= size.bytes;
  free_bytes_ += size.bytes;
}

bool Allocator::trim() {
  uint64_t bytes = 0;
  for (FreeBlocks& blocks : free_) {
    while (blocks.bytes >= kSystemPageBytes && !blocks.resident.empty() &&
           free_bytes_ > std::max(kFreeBytesKept, used_bytes_ / 4)) {
      if (bytes >= kTrimBytes) return true;
      memory_.discard(blocks.discarded.emplace_back(take_last(&blocks.resident)), blocks.bytes);
      free_bytes_ -= blocks.bytes;
      bytes += blocks.bytes;
    }
  }
  return false;
}

}  // namespace raftcs::store
