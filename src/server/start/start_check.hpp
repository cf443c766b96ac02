// start_check.hpp: checks whether and how a server would start with these settings.
//
// Read-only: it opens no port, contacts no peer, and is safe on a running server's data directory.
#pragma once

#include <string>
#include <vector>

#include "server/core/options.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

// Checks that the largest message to a peer fits into a frame.
Status check_sizes(const Options& options);

// Returns human-readable lines. The last one says what a start would do. Warnings begin with
// "warning: ".
Result<std::vector<std::string>> check_start(sys::FileSystem& fs, const Options& options);

// Returns a warning for each missing file that plugins.isolated or plugins.in_node names.
std::vector<std::string> unmatched_plugin_settings(sys::FileSystem& fs, const Options& options);

}  // namespace raftcs::server
