// open_access.hpp: refuses to start a node that would let anyone in, unless security.open allows
// it.
#pragma once

#include <string>

#include "base/result.hpp"
#include "server/core/options.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

// Fails if the node requires no keys and would listen beyond loopback. Blocks to resolve names.
Status check_exposure(const Options& options);

// Fails if the node requires no keys. `what` names a secured cluster's data directory or backup.
Status check_use_of_secured(const Options& options, const std::string& what);
// Applies that check to the data directory, if it is a secured cluster's.
Status check_secured_data(sys::FileSystem& fs, const Options& options);

// Marks the open data directory at the stage `done`. Returns whether it has the mark.
Result<bool> record_secured(sys::FileSystem& fs, const Options& options);

}  // namespace raftcs::server
