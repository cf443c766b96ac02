// stale_feeds_mark.hpp: records that the log may use numbers of transactions again, so that each
// change feed needs a new id (server/tables/feed_renewal.hpp).
//
// The marker is an empty file, so it needs no data block on a full disk.
//
// Threads: any one at a time.
#pragma once

#include <string>

#include "base/result.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

constexpr char kStaleFeedsName[] = "stale-feeds";

Result<bool> has_stale_feeds(sys::FileSystem& fs, const std::string& directory);
// Both are durable on return.
Status mark_stale_feeds(sys::FileSystem& fs, const std::string& directory);
Status unmark_stale_feeds(sys::FileSystem& fs, const std::string& directory);

}  // namespace raftcs::storage
