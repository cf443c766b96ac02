// memory.hpp: the shared memory that holds one service's tables.
//
// It is an anonymous file, mapped in segments that never move. The node writes it, and workers map
// it read-only. Pages refer to each other by offset, because each process has other addresses.
//
// Threads: any, for blocks that the writer does not change meanwhile.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/result.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::store {

using Offset = uint64_t;  // of a block; 0: none

class Memory {
 public:
  static constexpr unsigned kSegmentBits = 26;
  static constexpr uint64_t kSegmentBytes = uint64_t{1} << kSegmentBits;
  static constexpr size_t kSegmentsMax = 16'384;

  static Result<std::shared_ptr<Memory>> create();
  static std::shared_ptr<Memory> open_read_only(int fd);  // takes the descriptor over
  ~Memory();

  // Maps the first `count` segments, and enlarges the file if this is the writer. One thread only.
  Status map_segments(size_t count);
  size_t segments() const { return mapped_.load(std::memory_order_relaxed); }
  // Returns the pages of a free block to the system.
  void discard(Offset offset, uint64_t bytes) const;

  // Requires: its segment is mapped. No block spans two segments.
  uint8_t* at(Offset offset) const {
    return bases_[offset >> kSegmentBits] + (offset & (kSegmentBytes - 1));
  }
  int fd() const { return file_.get(); }

 private:
  Memory(int fd, bool is_writable);

  sys::Descriptor file_;
  const bool is_writable_;
  const std::unique_ptr<uint8_t*[]> bases_;  // only the first `mapped_` are set
  std::atomic<size_t> mapped_{0};
};

// Hands out the blocks of a Memory, in size classes a quarter apart. One thread only.
class Allocator {
 public:
  explicit Allocator(Memory& memory) : memory_(memory) {}

  // Makes sure that the next allocations succeed, up to half a segment in all.
  Status reserve();
  Offset allocate(uint64_t bytes);
  void release(Offset offset, uint64_t bytes);
  // Returns a few free blocks to the system if there are too many. True: there still are. Each
  // takes a system call, so a large release must not do all of them at once.
  bool trim();
  uint64_t used_bytes() const { return used_bytes_; }

 private:
  struct FreeBlocks {
    uint64_t bytes = 0;  // of each
    std::vector<Offset> resident, discarded;
  };

  Memory& memory_;
  std::vector<FreeBlocks> free_;  // by size class
  Offset end_ = 4096;
  uint64_t used_bytes_ = 0;
  uint64_t free_bytes_ = 0;  // of resident blocks
};

}  // namespace raftcs::store
