// files_type.hpp: gives a plugin's type its state files (RAFTCS_FILES_EXTENSION).
//
// The wrapped type needs only an optional location for the files from its host
// (checkpoints/home.hpp). Its snapshots reference a checkpoint of the files or, without a location,
// include their contents.
#pragma once

#include <optional>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "raftcs_plugin.h"

namespace raftcs::plugin {

// Returns `type` itself unless it has RAFTCS_SM_ON_DISK, or RAFTCS_SM_OWN_DIRECTORY
// (directory_type.hpp). Repeated calls return the same wrapper.
// Requires: check_type() accepts the type.
Result<const raftcs_sm_type_t*> with_files(const raftcs_sm_type_t* type);

// If the snapshot that starts with these bytes references state files, returns their digest.
std::optional<uint64_t> digest_of_files(const Bytes& beginning);

}  // namespace raftcs::plugin
