// checkpoint_store.cpp: see checkpoint_store.hpp.
#include "checkpoints/checkpoint_store.hpp"

#include <algorithm>
#include <utility>

#include "checkpoints/directory_checkpoints.hpp"
#include "checkpoints/page_checkpoints.hpp"

namespace raftcs::files {

Result<uint64_t> CheckpointReader::verify_next(ScrubCursor* cursor) {
  const std::vector<CopyList::File>& all = list().files;
  find(cursor);
  for (; cursor->file < all.size(); ++cursor->file, cursor->offset = 0) {
    if (cursor->offset >= all[cursor->file].size) continue;
    cursor->name = all[cursor->file].name;
    RCS_ASSIGN(offset, skip_hole(cursor->file, cursor->offset));
    cursor->offset = offset;
    if (offset >= all[cursor->file].size) continue;
    Page page;  // reading a part of a unit verifies all of it
    RCS_TRY(read(cursor->file, offset, &page, sizeof page).status());
    cursor->offset += hashed_bytes();
    return std::min<uint64_t>(hashed_bytes(), all[cursor->file].size - offset);
  }
  return uint64_t{0};
}

std::unique_ptr<CheckpointStore> store_of(CheckpointKind kind, sys::FileSystem& fs, Where where) {
  if (kind == CheckpointKind::directory) return std::make_unique<DirectoryCheckpoints>(fs, where);
  return std::make_unique<PageCheckpoints>(fs, std::move(where));
}

}  // namespace raftcs::files
