// checkpoint_store.hpp: a service's checkpoints on disk, for transfers, backups and scrubbing.
//
// Each kind has an implementation: page_checkpoints.hpp sends the pages that differ, and
// directory_checkpoints.hpp sends whole files.
//
// Threads: one at a time for each object. The service may run while a held checkpoint is read.
#pragma once

#include <memory>
#include <optional>

#include "checkpoints/file_list.hpp"
#include "checkpoints/paths.hpp"

namespace raftcs::files {

struct Bounds;
class Stream;

// Where scrubbing continues, also in a later checkpoint.
struct ScrubCursor {
  uint32_t file = 0;
  uint64_t offset = 0;
  std::string name{};  // of `file`, whose number changes between the checkpoints of a directory
};

class CheckpointReader {
 public:
  virtual ~CheckpointReader() = default;
  virtual const CopyList& list() const = 0;
  virtual uint64_t bytes_all() const = 0;  // without holes
  // Reads verified bytes, and fewer than `size` only at the end of the file. `file` is its index in
  // the list. CORRUPT: the text says where.
  virtual Result<size_t> read(uint32_t file, uint64_t offset, void* out, size_t size) = 0;

  // Verifies the next unit that has a hash, and moves the cursor past it unless that fails. Returns
  // its size, or 0 at the end of the checkpoint.
  Result<uint64_t> verify_next(ScrubCursor* cursor);
  virtual size_t hashed_bytes() const = 0;  // the size of such a unit

  struct Answer {
    Bytes data;
    uint64_t bytes_done = 0;  // the receiver then has this much of all files
  };
  // Answers a request of a CheckpointReceiver.
  virtual Result<Answer> answer(const Bytes& request, uint64_t bytes_max) = 0;

 private:
  virtual void find(ScrubCursor*) const {}  // corrects a cursor of another checkpoint
  // Returns the first offset from this one on that may have other bytes than zeros.
  virtual Result<uint64_t> skip_hole(uint32_t /*file*/, uint64_t offset) { return offset; }
};

// Fetches one checkpoint. No instance may have the files open meanwhile.
class CheckpointReceiver {
 public:
  struct State {
    uint64_t bytes = 0;                      // received
    uint64_t bytes_done = 0, bytes_all = 0;  // with those that were here
    bool is_complete = false;
    bool is_repaired = false;  // ReceivePlan::keep is intact now, and stays the checkpoint
  };
  virtual ~CheckpointReceiver() = default;
  // Returns further requests, so that up to `window_bytes` are in flight.
  virtual Result<std::vector<Bytes>> requests(uint64_t window_bytes) = 0;
  virtual Status take(const Bytes& answer) = 0;
  virtual State progress() const = 0;
  // Makes the checkpoint durable. Requires: it is complete.
  virtual Status finish(bool is_engine_corrupt) = 0;
  // A new round begins, and answers in flight are lost. Returns whether this receiver continues
  // with it. Otherwise it has saved what a successor can use, and must be destroyed.
  virtual bool resume(const std::optional<CheckpointId>& next) = 0;
};

// A directory needs only the index: it verifies local files, and harms no other checkpoint.
struct ReceivePlan {
  uint64_t index = 0;
  uint64_t keep = 0;                     // the local checkpoint that stays; 0: all may go
  std::optional<uint64_t> own_digest{};  // of `keep`, which is repaired in place if possible
  bool doubts = false;                   // local pages may be corrupt
};

class CheckpointStore {
 public:
  virtual ~CheckpointStore() = default;
  // NOT_FOUND: there is no such checkpoint.
  virtual Result<std::unique_ptr<CheckpointReader>> open(const CheckpointId& id) = 0;
  virtual Result<std::unique_ptr<CheckpointReceiver>> receive(CopyList list,
                                                              const ReceivePlan& plan,
                                                              const Bounds& bounds) = 0;
  // Stores a backup's files durably as the checkpoint at `index`. CORRUPT: they do not match.
  virtual Status restore(uint64_t index, const Stream& stream) = 0;
  // Records for the next start whether a verification has found corruption.
  virtual void set_suspect(bool is_corrupt) = 0;
};

std::unique_ptr<CheckpointStore> store_of(CheckpointKind kind, sys::FileSystem& fs, Where where);

inline Result<std::unique_ptr<CheckpointReader>> open_checkpoint(sys::FileSystem& fs,
                                                                 const Where& where,
                                                                 const CheckpointId& id) {
  return store_of(id.kind(), fs, where)->open(id);
}

}  // namespace raftcs::files
