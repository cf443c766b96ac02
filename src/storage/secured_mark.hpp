// secured_mark.hpp: records that a node's data has been protected by keys at the stage `done`, so
// that it is not served without keys by accident (server/core/open_access.hpp).
//
// The marker is an empty file, so it needs no data block on a full disk. It is never removed.
//
// Threads: any one at a time.
#pragma once

#include <string>

#include "base/result.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

constexpr char kSecuredName[] = "secured";

Result<bool> is_secured(sys::FileSystem& fs, const std::string& directory);
// Durable on return.
Status mark_secured(sys::FileSystem& fs, const std::string& directory);

}  // namespace raftcs::storage
