// chunk.hpp: collects small pieces on the stack, so that a string grows once for all of them.
//
// Appending a few bytes to a std::string costs three times as much as copying them.
#pragma once

#include <cstring>
#include <string_view>

namespace raftcs::tables {

class Chunk {
 public:
  size_t size() const { return size_; }
  bool has_room(size_t bytes) const { return bytes <= kBytesMax - size_; }

  // Requires: there is room.
  void write(const char* data, size_t bytes) {
    char* const to = bytes_ + size_;
    size_ += bytes;
    std::memcpy(to, data, bytes);
  }
  void write(std::string_view piece) { write(piece.data(), piece.size()); }

  // Empties the chunk. The result is valid until the next write.
  std::string_view take() {
    const std::string_view taken(bytes_, size_);
    size_ = 0;
    return taken;
  }

 private:
  static constexpr size_t kBytesMax = 2048;

  size_t size_ = 0;
  char bytes_[kBytesMax];
};

}  // namespace raftcs::tables
