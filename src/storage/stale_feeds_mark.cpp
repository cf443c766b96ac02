// stale_feeds_mark.cpp: see stale_feeds_mark.hpp.
#include "storage/stale_feeds_mark.hpp"

#include "storage/record.hpp"

namespace raftcs::storage {

Result<bool> has_stale_feeds(sys::FileSystem& fs, const std::string& directory) {
  return fs.exists(join_path(directory, kStaleFeedsName));
}

Status mark_stale_feeds(sys::FileSystem& fs, const std::string& directory) {
  RCS_ASSIGN(is_marked, has_stale_feeds(fs, directory));  // it may exist without being durable
  if (!is_marked)
    RCS_TRY(fs.open(join_path(directory, kStaleFeedsName), sys::OpenMode::create).status());
  return fs.sync_directory(directory);
}

Status unmark_stale_feeds(sys::FileSystem& fs, const std::string& directory) {
  RCS_TRY(fs.remove(join_path(directory, kStaleFeedsName)));
  return fs.sync_directory(directory);
}

}  // namespace raftcs::storage
