// direct_writer.hpp: writes a file with O_DIRECT, bypassing the page cache.
//
// A file that is synced after each write and seldom read gains nothing from the cache. It would
// occupy as much memory as it is long, and need a new page for each block.
//
// The disk gets what the cache would send it: whole blocks of 4 KiB. Smaller writes would make many
// disks read the block first. So the last block of a write is kept, and the next write repeats it.
//
// Threads: none.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <span>

#include "sys/file_system.hpp"

namespace raftcs::sys {

class DirectWriter {
 public:
  explicit DirectWriter(int fd) : fd_(fd) {}

  // Both return errno, or 0. After EINVAL, the caller must write through the page cache.
  int write(uint64_t offset, std::span<const File::Piece> pieces);
  int write_zeros(uint64_t offset, uint64_t size);
  // Turns O_DIRECT off. Call this before any other read or write through the descriptor.
  void pause();

 private:
  bool begin();
  int finish(int error, uint64_t end);
  int write_copied(uint64_t offset, std::span<const File::Piece> pieces, uint64_t bytes);
  int write_blocks(uint64_t offset, const void* data, size_t size) const;
  int reserve(size_t bytes);

  const int fd_;
  std::optional<bool> is_possible_;
  bool is_on_ = false;
  uint64_t file_bytes_ = 0;  // valid while is_on_
  std::unique_ptr<uint8_t, decltype(&std::free)> buffer_{nullptr, &std::free};
  size_t buffer_bytes_ = 0;
  std::optional<uint64_t> kept_at_;  // file offset of the block at the start of buffer_
};

}  // namespace raftcs::sys
