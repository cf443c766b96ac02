// stream.hpp: a checkpoint's files as one byte stream, as in backups: the listed files
// concatenated, without the holes that the list has.
//
// Threads: none.
#pragma once

#include <functional>
#include <vector>

#include "checkpoints/checkpoint_store.hpp"

namespace raftcs::files {

class StreamLayout {
 public:
  StreamLayout() = default;
  explicit StreamLayout(const CopyList& list);

  uint64_t bytes() const { return bytes_; }
  // The position of a file's byte. Within a hole, it is that of the next byte of data.
  uint64_t position_of(uint32_t file, uint64_t offset) const;
  // Reads up to the end of a file or the start of a hole. Requires: `position` is below bytes().
  Result<size_t> read(CheckpointReader& from, uint64_t position, void* out, size_t size) const;

 private:
  struct Extent {
    uint64_t position;
    uint32_t file;
    uint64_t begin, end;
  };
  std::vector<Extent> extents_;  // none is empty
  uint64_t bytes_ = 0;
};

// Reads exactly `size` bytes of a stored stream, or fails.
using ReadAt = std::function<Status(uint64_t offset, void* out, size_t size)>;

// A stored stream. The list must outlive it.
class Stream {
 public:
  Stream(const CopyList& list, ReadAt stored)
      : list_(list), layout_(list), stored_(std::move(stored)) {}
  const CopyList& list() const { return list_; }
  // Requires: the bytes are within the file, and in no hole.
  Status read(uint32_t file, uint64_t offset, void* out, size_t size) const {
    return stored_(layout_.position_of(file, offset), out, size);
  }
  Result<uint64_t> digest() const;  // equals the list's if the stream is intact

 private:
  const CopyList& list_;
  const StreamLayout layout_;
  const ReadAt stored_;
};

}  // namespace raftcs::files
