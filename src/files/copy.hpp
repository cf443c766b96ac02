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

#include "files/store.hpp"

namespace raftcs::files {

constexpr size_t kCopiedPagesMax = 256;  // in a part
constexpr size_t kAskedHashesMax = 16'384;
constexpr uint64_t kAskedPagesMax = 1 << 20;
constexpr uint64_t kSavedBytes = 256 << 20;  // of pages that came; no more need to come twice

struct CopyList {
  uint64_t digest = 0;  // Store::digest()
  struct File {
    std::string name;
    uint64_t size = 0;
  };
  std::vector<File> files;
};
struct CopyAsk {
  uint32_t file = 0;  // in the list
  uint64_t page = 0, count = 0;
  std::vector<uint64_t> hashes;  // of the pages from there on; those that lack are zeros
};
struct CopyPart {
  uint64_t next = 0;  // all pages before this one are done
  std::vector<std::pair<uint64_t, Page>> pages;
};

// Of the files up to a page of one of them.
uint64_t bytes_before(const CopyList& list, uint32_t file, uint64_t page);

Bytes encode(const CopyList& list);
Bytes encode(const CopyAsk& ask);
Bytes encode(const CopyPart& part);
// MALFORMED: it is none, or has more than a part may have.
Result<CopyList> decode_list(const Bytes& bytes);
Result<CopyAsk> decode_ask(const Bytes& bytes);
Result<CopyPart> decode_part(const Bytes& bytes);

// Who has them. Require: the store changes no more.
CopyList list_of(Store& store);
Result<CopyPart> part_of(Store& store, const CopyAsk& ask, size_t pages_max = kCopiedPagesMax);

class Copy {
 public:
  // Made of what is here, which no earlier state needs any more. `doubts`: a page of it may be
  // damaged.
  static Result<std::unique_ptr<Copy>> begin(sys::FileSystem& fs, const Where& where,
                                             const Bounds& bounds, CopyList list, bool doubts);
  // Made beside the state `keep`, which stays as it is.
  static Result<std::unique_ptr<Copy>> begin_beside(sys::FileSystem& fs, const Where& where,
                                                    const Label& keep, const Label& made,
                                                    const Bounds& bounds, CopyList list,
                                                    bool doubts = false);
  void save_every(uint64_t bytes) { save_every_ = bytes; }
  // What to ask for next. No pages: all of them are here.
  Result<CopyAsk> next();
  Status take(const CopyPart& part);
  Status save();  // what came until now, for who goes on later
  // Durable on return, as the state of this name. CORRUPT: it is another one.
  Status finish(const Label& label);
  uint64_t bytes() const { return bytes_; }                                  // that came
  uint64_t bytes_done() const { return bytes_before(list_, file_, page_); }  // and were here
  uint64_t bytes_all() const { return bytes_before(list_, UINT32_MAX, 0); }

 private:
  Copy(std::unique_ptr<Store> store, CopyList list, bool doubts)
      : store_(std::move(store)), list_(std::move(list)), doubts_(doubts) {}
  Status shape();
  Result<uint64_t> own_hash(uint64_t page);

  std::unique_ptr<Store> store_;
  const CopyList list_;
  const bool doubts_;
  std::vector<Store::FileId> ids_;         // of the files in the list
  std::vector<uint64_t> had_;              // pages of each before
  uint64_t window_ = 2 * kCopiedPagesMax;  // hashes per request: twice what the last reply used
  uint32_t file_ = 0;
  uint64_t page_ = 0, bytes_ = 0, unsaved_ = 0, save_every_ = kSavedBytes;
};

}  // namespace raftcs::files
