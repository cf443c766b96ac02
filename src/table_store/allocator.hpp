// allocator.hpp: hands out the blocks that hold values outside of the tree's pages.
//
// A block of up to 16 KiB comes from a slab of equal blocks, in size classes a quarter apart. A
// larger one is a run of frames. Slabs fill from the lowest address, so moving each block down once
// (allocate_below) empties all slabs but those that the blocks need.
//
// Threads: one.
#pragma once

#include <map>
#include <vector>

#include "table_store/frames.hpp"

namespace raftcs::store {

class Allocator {
 public:
  explicit Allocator(Frames& frames);

  // The longest run of frames that allocate(bytes) may take. The caller reserves it.
  static uint64_t run_bytes_for(uint64_t bytes);
  Offset allocate(uint64_t bytes);
  // A free block of the same size in a lower slab than this block's, or 0. It takes no frames.
  Offset allocate_below(Offset offset, uint64_t bytes);
  void release(Offset offset, uint64_t bytes);
  // Returns the few blocks that are kept for quick reuse to their slabs.
  void flush();

 private:
  struct SizeClass {
    uint64_t block_bytes = 0;
    uint64_t slab_bytes = 0;
    std::vector<Offset> recent{};  // free, but not returned to their slabs yet
    // The slabs that are partly used, with the places of their free blocks.
    std::map<Offset, std::vector<uint16_t>> open{};
  };

  Offset slab_of(Offset block) const;
  void add_slab(SizeClass& size);
  static Offset take_lowest(SizeClass& size);
  void return_to_slab(SizeClass& size, Offset block);

  Frames& frames_;
  std::vector<SizeClass> classes_;
  std::vector<uint8_t> place_in_slab_;  // for each frame of a slab: how many frames precede it
};

}  // namespace raftcs::store
