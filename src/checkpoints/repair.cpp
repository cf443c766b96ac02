// repair.cpp: see repair.hpp. Also the part of Store that deals with corruption.
#include "checkpoints/repair.hpp"

#include <algorithm>

namespace raftcs::files {
namespace {

Status other_version() {
  return {RAFTCS_ERR_NOT_FOUND, "the other member has another version of a corrupt page"};
}

}  // namespace

Status Store::note(Status status) {
  if (status.code() != RAFTCS_ERR_CORRUPT) return status;
  const std::lock_guard lock(mutex_);
  if (!is_corrupt_) corruption_ = status;
  is_corrupt_ = true;
  return status;
}

Status Store::corruption() const { return is_corrupt_ ? corruption_ : Status::ok(); }

// A torn write leaves the page as corrupt as it was.
Result<bool> Store::repair(FileId id, uint64_t n, const Page& intact) {
  RCS_ASSIGN(expected, hash(id, n));
  if (expected == 0 || hash_page(files_[id].name_hash, n, intact) != expected) return false;
  const auto layer = std::find_if(layers_.rbegin(), layers_.rend(),
                                  [&](const auto& each) { return each->replaces(id, n); });
  const bool is_merged = layer == layers_.rend();
  const uint64_t slot = is_merged ? n : (*layer)->part(id)->places.find(n)->slot;
  RCS_ASSIGN(file, fs_.open(is_merged ? main_.pages_path(id) : (*layer)->path(),
                            sys::OpenMode::read_write));
  RCS_TRY(file->write_at(slot * kPageBytes, intact.bytes, kPageBytes));
  RCS_TRY(file->sync_data());
  return true;
}

Result<uint64_t> Repair::count_corrupt() {
  RCS_ASSIGN(id, store_->open_file(own_.files[file_].name, false));
  Page page;
  for (uint64_t count = 0; count < kCopiedPagesMax; ++count) {
    const auto read = store_->read(id, (page_ + count) * kPageBytes, page.bytes, kPageBytes);
    if (read) return count;
    if (read.status().code() != RAFTCS_ERR_CORRUPT) return read.status();
  }
  return uint64_t{kCopiedPagesMax};
}

Result<CopyRequest> Repair::next() {
  for (uint64_t read = 0; read < kAskedHashesMax || theirs_.files.empty(); ++read, ++page_) {
    for (; file_ < own_.files.size() && page_ >= pages_of(own_.files[file_].size); ++file_)
      page_ = 0;
    if (file_ == own_.files.size()) return CopyRequest();
    RCS_ASSIGN(count, count_corrupt());
    corrupt_ = count;
    if (corrupt_ == 0) continue;
    // With a sync per page, a copy is faster where this much is corrupt.
    if (corrupt_ == kCopiedPagesMax) return other_version();
    for (uint32_t i = 0; i < theirs_.files.size(); ++i)
      if (theirs_.files[i].name == own_.files[file_].name)
        return CopyRequest{i, page_, corrupt_, {}};
    return other_version();
  }
  return CopyRequest{
      0, 0, 1, {}};  // any request keeps the other member from merging its checkpoint
}

Status Repair::take(const CopyPart& part) {
  if (corrupt_ == 0) return Status::ok();
  if (part.pages.empty()) return other_version();
  RCS_ASSIGN(id, store_->open_file(own_.files[file_].name, false));
  for (const auto& [n, page] : part.pages) {
    if (n != page_ || corrupt_ == 0) return other_version();
    RCS_ASSIGN(is_repaired, store_->repair(id, n, page));
    if (!is_repaired) return other_version();
    ++page_;
    --corrupt_;
  }
  return Status::ok();
}

}  // namespace raftcs::files
