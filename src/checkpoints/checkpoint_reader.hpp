// checkpoint_reader.hpp: a service's checkpoint on disk, as transfers, backups, scrubbing and
// checks read it. It consists of paged state files (store.hpp) or of a directory
// (directory_manifest.hpp).
//
// Threads: one at a time. The service may run meanwhile, if the checkpoint is held.
#pragma once

#include <memory>

#include "checkpoints/pages/copy.hpp"

namespace raftcs::files {

struct CheckpointId {
  uint64_t index = 0;
  // The digest of a directory, because members have different ones at the same index. 0: pages.
  uint64_t manifest = 0;
  bool operator==(const CheckpointId&) const = default;
};

inline CheckpointId id_of(uint64_t index, const CopyList& list) {
  return {index, list.is_directory() ? list.digest : 0};
}

class CheckpointReader {
 public:
  virtual ~CheckpointReader() = default;
  virtual const CopyList& list() const = 0;
  // Reads verified bytes, and fewer than `size` only at the end of the file. `file` is its index in
  // the list. CORRUPT: the text says where.
  virtual Result<size_t> read(uint32_t file, uint64_t offset, void* out, size_t size) = 0;

  struct Answer {
    Bytes data;
    uint64_t bytes_done = 0;  // the receiver then has this much of all files
  };
  // Answers a request of the member that receives the checkpoint.
  virtual Result<Answer> answer(const Bytes& request, uint64_t bytes_max) = 0;
};

// NOT_FOUND: there is no such checkpoint.
Result<std::unique_ptr<CheckpointReader>> open_checkpoint(sys::FileSystem& fs, const Where& where,
                                                          const CheckpointId& id);

}  // namespace raftcs::files
