// direct_writer.hpp: writes a file past the kernel's cache (O_DIRECT).
//
// A file that is synced after each write and seldom read gains nothing from the cache. There it
// takes as much memory as it is long, and a new page for each block.
//
// The disk gets what the cache would send it: whole blocks of 4 KiB. Less would make many disks
// read the block first. So the last block of a write is kept, and the next write sends it again.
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

  // Each gives errno, or 0. EINVAL: it must be written through the cache.
  int write(uint64_t offset, std::span<const File::Piece> pieces);
  int write_zeros(uint64_t offset, uint64_t size);
  // Before anything else reads or changes the file by this descriptor.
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
  uint64_t file_bytes_ = 0;  // while it is on
  std::unique_ptr<uint8_t, decltype(&std::free)> buffer_{nullptr, &std::free};
  size_t buffer_bytes_ = 0;
  std::optional<uint64_t> kept_at_;  // of the block that the buffer begins with
};

}  // namespace raftcs::sys
