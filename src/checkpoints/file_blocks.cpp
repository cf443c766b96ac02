// file_blocks.cpp: see file_blocks.hpp.
#include "checkpoints/file_blocks.hpp"

#include <algorithm>
#include <cstring>
#include <mutex>
#include <utility>

#include "base/check.hpp"
#include "base/crc32c.hpp"
#include "checkpoints/page.hpp"

namespace raftcs::files {
namespace {

// The hash depends on the block's number, and takes as long as that of any other block. So each
// process computes it once, and keeps 8 bytes for each MiB of its largest sparse file.
uint64_t hash_of_zero_block(uint64_t number) {
  struct Known {
    std::mutex mutex;
    const std::vector<uint8_t> zeros = std::vector<uint8_t>(kHashedBlockBytes);
    const uint32_t checksum = crc32c(0, zeros.data(), zeros.size());
    std::vector<uint64_t> hashes;  // 0: not computed
  };
  static auto* const known = new Known;  // never destroyed, because threads may outlive main()
  const std::lock_guard lock(known->mutex);
  if (number >= known->hashes.size()) known->hashes.resize(number + 1);
  uint64_t& hash = known->hashes[number];
  if (hash == 0)
    hash = hash_bytes(known->zeros.data(), kHashedBlockBytes, number) ^ known->checksum;
  return hash;
}

}  // namespace

// The checksum finds every short error, which the hash alone does not promise.
uint64_t hash_block(uint64_t number, const void* data, size_t size) {
  return hash_bytes(data, size, number) ^ crc32c(0, data, size);
}

uint64_t hash_file(const std::vector<uint64_t>& blocks, uint64_t size) {
  return hash_bytes(blocks.data(), blocks.size() * sizeof(uint64_t), size);
}

bool is_zero(const uint8_t* data, size_t size) {
  return size == 0 || (data[0] == 0 && std::memcmp(data, data + 1, size - 1) == 0);
}

Status write_sparse(sys::File& file, uint64_t file_size, uint64_t offset, const uint8_t* data,
                    size_t size) {
  size_t begin = 0;  // of the bytes that are neither written nor skipped
  for (size_t at = 0; at < size;) {
    const size_t n = std::min<size_t>(size - at, kPageBytes - (offset + at) % kPageBytes);
    if (is_zero(data + at, n)) {
      if (begin < at) RCS_TRY(file.write_at(offset + begin, data + begin, at - begin));
      begin = at + n;
    }
    at += n;
  }
  if (begin < size) return file.write_at(offset + begin, data + begin, size - begin);
  return offset + size == file_size ? file.truncate(file_size) : Status::ok();
}

void BlockHasher::add(const uint8_t* data, size_t size) {
  while (size > 0) {
    const size_t n = std::min(size, kHashedBlockBytes - rest_.size());
    if (n == kHashedBlockBytes) {
      add_block(data);
    } else {
      rest_.insert(rest_.end(), data, data + n);
      if (rest_.size() == kHashedBlockBytes) {
        add_block(rest_.data());
        rest_.clear();
      }
    }
    data += n;
    size -= n;
  }
}

void BlockHasher::add_block(const uint8_t* data) {
  if (is_zero(data, kHashedBlockBytes)) return add_zero_block();
  hashes_.blocks.push_back(hash_block(hashes_.blocks.size(), data, kHashedBlockBytes));
}

void BlockHasher::add_zero_block() {
  RCS_CHECK(rest_.size() % kHashedBlockBytes == 0);
  const uint64_t begin = hashes_.blocks.size() * kHashedBlockBytes;
  if (hashes_.holes.empty() || hashes_.holes.back().end != begin)
    hashes_.holes.push_back({begin, begin});
  hashes_.holes.back().end += kHashedBlockBytes;
  hashes_.blocks.push_back(hash_of_zero_block(hashes_.blocks.size()));
}

Result<std::span<const uint8_t>> BlockHasher::add_block_of(sys::File& file, uint64_t size) {
  const uint64_t at = bytes();
  if (size - at >= kHashedBlockBytes) {
    if (next_data_ <= at) next_data_ = file.next_data(at);
    if (next_data_ - at >= kHashedBlockBytes) {
      add_zero_block();
      return std::span<const uint8_t>();
    }
  }
  read_.resize(std::min<uint64_t>(kHashedBlockBytes, size - at));
  RCS_ASSIGN(n, file.read_at(at, read_.data(), read_.size()));
  if (n != read_.size()) return Status(RAFTCS_ERR_CORRUPT, "a file of a checkpoint has shrunk");
  add(read_.data(), n);
  return std::span<const uint8_t>(read_);
}

auto BlockHasher::finish() -> Hashes {
  if (!rest_.empty())
    hashes_.blocks.push_back(hash_block(hashes_.blocks.size(), rest_.data(), rest_.size()));
  rest_.clear();
  next_data_ = 0;
  return std::exchange(hashes_, {});
}

}  // namespace raftcs::files
