// files_type.hpp: gives a plugin's type its state files (RAFTCS_FILES_EXTENSION).
//
// The wrapped type needs only an optional location for the files from its host (files/home.hpp).
// Its snapshots reference a checkpoint of the files or, without a location, include their contents.
#pragma once

#include <optional>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "raftcs_plugin.h"

namespace raftcs::plugin {

// The type itself where it has no RAFTCS_SM_ON_DISK; the same answer for the same type. Requires:
// check_type() accepts it.
Result<const raftcs_sm_type_t*> with_files(const raftcs_sm_type_t* type);

// Does a snapshot that begins so name a state of the files? Then of which digest.
std::optional<uint64_t> digest_of_files(const Bytes& beginning);

}  // namespace raftcs::plugin
