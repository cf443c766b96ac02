// small_copies.hpp: copies of a few bytes each, several of them in one piece of memory.
//
// To allocate and free costs more than all else that is done with a short reply. A copy keeps its
// whole block alive, so blocks are small. The copies are Bytes like any other, for any thread.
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
  // Two would write into the same block.
  SmallCopies(const SmallCopies&) = delete;
  SmallCopies& operator=(const SmallCopies&) = delete;

  // As Bytes::copy.
  Bytes copy(const void* data, size_t size) {
    if (size == 0 || size > kSmallBytesMax) return Bytes::copy(data, size);
    if (size > left_) {
      block_ = std::make_shared<Block>();
      left_ = kBlockBytes;
    }
    left_ -= size;
    return {block_, std::memcpy(block_->data() + left_, data, size), size};
  }

 private:
  static constexpr size_t kSmallBytesMax = 32;
  static constexpr size_t kBlockBytes = 128;
  using Block = std::array<uint8_t, kBlockBytes>;

  std::shared_ptr<Block> block_;
  size_t left_ = 0;  // at its beginning
};

}  // namespace raftcs
