// sparse_array.hpp: an array whose blocks are allocated on first write.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace raftcs::files {

template <class T, size_t kBlock>
class SparseArray {
 public:
  const T* find(uint64_t i) const {  // null: its block does not exist
    const size_t block = i / kBlock;
    return block < blocks_.size() && blocks_[block] ? &(*blocks_[block])[i % kBlock] : nullptr;
  }
  T* find(uint64_t i) { return const_cast<T*>(static_cast<const SparseArray*>(this)->find(i)); }
  T& at(uint64_t i) {  // allocates the block if needed
    const size_t block = i / kBlock;
    if (block >= blocks_.size()) blocks_.resize(block + 1);
    if (!blocks_[block]) blocks_[block] = std::make_unique<std::array<T, kBlock>>();
    return (*blocks_[block])[i % kBlock];
  }
  // Returns the first index of the first allocated block at or after that of `i`, or at least
  // end().
  uint64_t next_block(uint64_t i) const {
    size_t block = i / kBlock;
    while (block < blocks_.size() && !blocks_[block]) ++block;
    return block * uint64_t{kBlock};
  }
  uint64_t end() const { return blocks_.size() * uint64_t{kBlock}; }

 private:
  std::vector<std::unique_ptr<std::array<T, kBlock>>> blocks_;
};

}  // namespace raftcs::files
