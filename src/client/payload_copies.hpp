// payload_copies.hpp: packs copies of a client's payloads into blocks while many are queued.
//
// Under overload a process may queue millions, and fresh memory dominates their cost. One
// allocation each would add a quarter to a short payload. A copy keeps its whole block alive, but a
// client's operations complete roughly in order.
//
// Threads: [none].
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>

#include "base/bytes.hpp"

namespace raftcs::client {

class PayloadCopies {
 public:
  // `outstanding` is the number of the client's incomplete operations.
  static bool are_worth_it(size_t size, uint64_t outstanding) {
    return size > 0 && size <= kSharingBytesMax && outstanding >= kBlockPayloads;
  }

  // As Bytes::copy. Requires: are_worth_it().
  Bytes copy(const void* data, size_t size) {
    std::shared_ptr<uint8_t[]> block = block_.lock();
    if (block == nullptr || size > capacity_ - used_) {
      // make_shared would keep the memory allocated for as long as the weak pointer block_ exists.
      block.reset(new uint8_t[kBlockPayloads * size]);
      block_ = block;
      capacity_ = kBlockPayloads * size;
      used_ = 0;
    }
    uint8_t* const to = block.get() + used_;
    std::memcpy(to, data, size);
    used_ += size;
    return {std::move(block), to, size};
  }

 private:
  static constexpr size_t kSharingBytesMax = 1'024;
  static constexpr size_t kBlockPayloads = 32;  // a block holds this many of its first payload

  std::weak_ptr<uint8_t[]> block_;  // an idle client has none
  size_t capacity_ = 0, used_ = 0;
};

}  // namespace raftcs::client
