// file_blocks.hpp: hashes and copies the files of a directory by blocks, and keeps their holes.
#pragma once

#include <span>
#include <vector>

#include "checkpoints/file_list.hpp"
#include "sys/file_system.hpp"

namespace raftcs::files {

constexpr size_t kHashedBlockBytes = 1 << 20;

// The results are stored, so the algorithms must never change.
uint64_t hash_block(uint64_t number, const void* data, size_t size);
uint64_t hash_file(const std::vector<uint64_t>& blocks, uint64_t size);

bool is_zero(const uint8_t* data, size_t size);
// Appends to a new file of `file_size` bytes, and leaves holes for zeros. A piece may be empty.
Status write_sparse(sys::File& file, uint64_t file_size, uint64_t offset, const uint8_t* data,
                    size_t size);

// Hashes the blocks of a file that arrives in pieces of any size.
class BlockHasher {
 public:
  struct Hashes {
    std::vector<uint64_t> blocks;
    std::vector<Hole> holes;
  };
  uint64_t bytes() const { return hashes_.blocks.size() * kHashedBlockBytes + rest_.size(); }
  void add(const uint8_t* data, size_t size);
  void add_zero_block();  // requires: bytes() is at the start of a block
  // Adds the next block of a file of `size` bytes, and returns the bytes that it had to read: none
  // for a hole. They are valid until the next call. CORRUPT: the file is shorter, or unreadable.
  Result<std::span<const uint8_t>> add_block_of(sys::File& file, uint64_t size);
  Hashes finish();

 private:
  void add_block(const uint8_t* data);

  std::vector<uint8_t> rest_, read_;
  uint64_t next_data_ = 0;  // in the file of add_block_of()
  Hashes hashes_;
};

}  // namespace raftcs::files
