// files_check.hpp: verifies every byte of the state files that a stopped node's latest snapshot
// references.
//
// Threads: none.
#pragma once

#include <string>
#include <vector>

#include "storage/inspect.hpp"

namespace raftcs::server {

// Returns all corruption found, page by page.
Result<std::vector<storage::Finding>> check_state_files(sys::FileSystem& fs,
                                                        const std::string& directory);

}  // namespace raftcs::server
