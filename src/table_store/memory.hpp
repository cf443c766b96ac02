// memory.hpp: the shared memory that holds one service's tables.
//
// It is a sparse anonymous file, mapped in segments that never move. The node writes it, and
// workers map it read-only. Pages refer to each other by offset, because each process has other
// addresses.
//
// Threads: any, for blocks that the writer does not change meanwhile.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>

#include "base/result.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::store {

using Offset = uint64_t;  // of a block; 0: none

// The unit in which memory is taken from the system and returned to it.
constexpr uint64_t kFrameBytes = 4096;

// No worker maps the saved rows of a LongRead, and they do not lower a member's memory limit.
enum class Content : uint8_t { tables, saved_rows };

class Memory {
 public:
  static constexpr unsigned kSegmentBits = 26;
  static constexpr uint64_t kSegmentBytes = uint64_t{1} << kSegmentBits;
  static constexpr size_t kSegmentsMax = 16'384;

  static Result<std::shared_ptr<Memory>> create(Content content = Content::tables);
  static std::shared_ptr<Memory> open_read_only(int fd);  // takes the descriptor over
  static bool is_address_space_limited();                 // by `ulimit -v`
  // The writer's destructor frees the memory, even if idle workers still map it.
  ~Memory();

  // Maps the first `count` segments. One thread only.
  Status map_segments(size_t count);
  size_t segments() const { return mapped_.load(std::memory_order_relaxed); }
  // Where the first `count` segments end. A file size limit may cut the last one short.
  Offset end_of_segments(size_t count) const;
  // Returns free frames to the system.
  void discard(Offset offset, uint64_t bytes) const;
  uint64_t resident_bytes() const;  // as the kernel counts them, including swapped ones

  // Requires: its segment is mapped. No block spans two segments.
  uint8_t* at(Offset offset) const {
    return bases_[offset >> kSegmentBits] + (offset & (kSegmentBytes - 1));
  }
  int fd() const { return for_readers_.get(); }

 private:
  static constexpr uint64_t kCapacityBytesMax = kSegmentsMax * kSegmentBytes;

  Memory();

  sys::Descriptor for_writer_{-1};
  sys::Descriptor for_readers_{-1};
  pid_t writer_ = 0;  // 0: this is a reader's mapping
  uint64_t capacity_bytes_ = kCapacityBytesMax;
  const std::unique_ptr<uint8_t*[]> bases_;  // only the first `mapped_` are set
  std::atomic<size_t> mapped_{0};
};

}  // namespace raftcs::store
