// copy.hpp: transfers a member's state files to another member or a backup, page by page.
//
// The receiver sends its page hashes and gets the pages that differ. Received pages are kept, so an
// interrupted transfer resumes.
//
// Threads: none.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "checkpoints/file_list.hpp"
#include "checkpoints/store.hpp"

namespace raftcs::files {

constexpr size_t kCopiedPagesMax = 256;  // in a part
constexpr size_t kAskedHashesMax = 16'384;
constexpr uint64_t kAskedPagesMax = 1 << 20;
constexpr uint64_t kSavedBytes = 256 << 20;  // save interval: bounds what is transferred twice

struct CopyRequest {
  uint32_t file = 0;  // the index in the CopyList
  uint64_t page = 0, count = 0;
  std::vector<uint64_t> hashes;  // the receiver's hashes from `page` on; missing ones are 0
};
struct CopyPart {
  uint64_t next = 0;  // all pages before this one are done
  std::vector<std::pair<uint64_t, Page>> pages;
};

Bytes encode(const CopyRequest& ask);
Bytes encode(const CopyPart& part);
// MALFORMED: the bytes cannot be decoded, or exceed a limit.
Result<CopyRequest> decode_copy_request(const Bytes& bytes);
Result<CopyPart> decode_part(const Bytes& bytes);

// The sender's side. Both require that the store no longer changes.
CopyList list_of(Store& store);
Result<CopyPart> part_of(Store& store, const CopyRequest& ask, size_t pages_max = kCopiedPagesMax);

class Copy {
 public:
  // Starts from the local files, whose earlier checkpoints must no longer be needed. `doubts`:
  // local pages may be corrupt, so they are verified.
  static Result<std::unique_ptr<Copy>> begin(sys::FileSystem& fs, const Where& where,
                                             const Bounds& bounds, CopyList list, bool doubts);
  // Starts from the checkpoint `keep`, which stays intact.
  static Result<std::unique_ptr<Copy>> begin_preserving(sys::FileSystem& fs, const Where& where,
                                                        const Label& keep, const Label& made,
                                                        const Bounds& bounds, CopyList list,
                                                        bool doubts = false);
  void save_every(uint64_t bytes) { save_every_ = bytes; }
  // Returns the next request. Its count is 0 when the transfer is complete.
  Result<CopyRequest> next();
  Status take(const CopyPart& part);
  Status save();  // makes the received pages durable, so that a later transfer can resume
  // Makes the files durable as the checkpoint `label`. CORRUPT: they do not match the list's
  // digest.
  Status finish(const Label& label);
  uint64_t bytes() const { return bytes_; }  // bytes received
  // Progress in bytes, including local pages that were reused.
  uint64_t bytes_done() const { return bytes_before(list_, file_, page_); }
  uint64_t bytes_all() const { return bytes_before(list_, UINT32_MAX, 0); }

 private:
  Copy(std::unique_ptr<Store> store, CopyList list, bool doubts)
      : store_(std::move(store)), list_(std::move(list)), doubts_(doubts) {}
  Status shape();
  Result<uint64_t> own_hash(uint64_t page);

  std::unique_ptr<Store> store_;
  const CopyList list_;
  const bool doubts_;
  std::vector<Store::FileId> ids_;  // of the files in the list
  std::vector<uint64_t> had_;       // the number of pages that each file had before the transfer
  uint64_t window_ = 2 * kCopiedPagesMax;  // hashes per request: twice what the last reply used
  uint32_t file_ = 0;
  uint64_t page_ = 0, bytes_ = 0, unsaved_ = 0, save_every_ = kSavedBytes;
};

}  // namespace raftcs::files
