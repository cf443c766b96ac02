// import.hpp: creates a single-node cluster whose only service begins with a copy of an existing
// database (docs/operate/move-a-service.md).
//
// The copy becomes a temporary checkpoint whose files all count as linked, so an instance opens it
// without a second copy. That instance writes the first real checkpoint, because only the engine
// knows which files never change. The node's log begins after a snapshot that references it, so
// every member that joins fetches the checkpoint.
//
// Threads: none.
#pragma once

#include <functional>
#include <string>

#include "rsm/machine.hpp"
#include "server/core/options.hpp"
#include "sys/file_system.hpp"
#include "sys/random.hpp"

namespace raftcs::server {

constexpr char kImportingName[] = "importing";
constexpr char kImportedName[] = "imported";

// Performs Options::import, if it is set and not done yet. `types` are those of decoupled services.
// Returns BAD_STATE and changes nothing if the data directory has other data, or if it holds an
// interrupted import and the option is not set. An import that fails removes what it has written.
Status import_if_asked(sys::FileSystem& fs, const Options& options, rsm::TypeSource& types,
                       sys::RandomSource& random,
                       const std::function<void(const std::string& line)>& log);

}  // namespace raftcs::server
