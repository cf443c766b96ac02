// directory_type.hpp: gives a plugin's type its own directory (RAFTCS_DIRECTORY_EXTENSION).
//
// The wrapped type needs a location from its host: the service's home (checkpoints/home.hpp), or
// else a scratch directory, which the host offers as RAFTCS_DIRECTORY_EXTENSION and deletes itself.
// Its snapshots only reference a checkpoint there.
#pragma once

#include <optional>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "checkpoints/file_list.hpp"
#include "raftcs_plugin.h"

namespace raftcs::plugin {

// Repeated calls return the same wrapper. Requires: the type has RAFTCS_SM_OWN_DIRECTORY, and
// check_type() accepts it.
Result<const raftcs_sm_type_t*> with_directory(const raftcs_sm_type_t* type);

// The whole snapshot of such a type.
struct DirectoryReference {
  files::CheckpointId id;
  uint64_t bytes = 0;         // of all files, without holes
  uint64_t copied_bytes = 0;  // of those that are not linked, rounded up to KiB
};
Bytes encode(const DirectoryReference& reference);
// Returns nullopt if the snapshot that starts with these bytes is of another kind.
std::optional<DirectoryReference> directory_reference(const Bytes& beginning);

}  // namespace raftcs::plugin
