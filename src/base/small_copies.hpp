// small_copies.hpp: packs several short byte strings into one allocation.
//
// Allocation dominates the cost of a short reply. A copy keeps its whole block alive, so blocks are
// small. The copies are ordinary Bytes, usable on any thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>

#include "base/bytes.hpp"

namespace raftcs {

class SmallCopies {
 public:
  SmallCopies() = default;
  // A copy of this object would write into the same block.
  SmallCopies(const SmallCopies&) = delete;
  SmallCopies& operator=(const SmallCopies&) = delete;

  // As Bytes::copy.
  Bytes copy(const void* data, size_t size) {
    if (size == 0 || size > kSmallBytesMax) return Bytes::copy(data, size);
    if (size > left_) {
      block_ = std::make_shared<Block>();
      left_ = kBlockBytes;
    }
    return copy_into_room(data, size);
  }
  // The fast path, for callers that must not throw or allocate: check this, then copy_into_room().
  bool has_room_for(size_t size) const { return size - 1 < kSmallBytesMax && size <= left_; }
  Bytes copy_into_room(const void* data, size_t size) {
    left_ -= size;
    uint8_t* to = block_->data() + left_;
    const auto* from = static_cast<const uint8_t*>(data);
    if (size >= 16)
      copy_both_ends<16>(to, from, size);
    else if (size >= 8)
      copy_both_ends<8>(to, from, size);
    else if (size >= 4)
      copy_both_ends<4>(to, from, size);
    else if (size >= 2)
      copy_both_ends<2>(to, from, size);
    else
      *to = *from;
    return {block_, to, size};
  }

 private:
  static constexpr size_t kSmallBytesMax = 32;
  static constexpr size_t kBlockBytes = 128;
  using Block = std::array<uint8_t, kBlockBytes>;

  // Requires: kBytes <= size <= 2 * kBytes.
  template <size_t kBytes>
  static void copy_both_ends(uint8_t* to, const uint8_t* from, size_t size) {
    std::memcpy(to, from, kBytes);
    std::memcpy(to + size - kBytes, from + size - kBytes, kBytes);
  }

  std::shared_ptr<Block> block_;
  size_t left_ = 0;  // free bytes at the start of block_, which is filled from its end
};

}  // namespace raftcs
