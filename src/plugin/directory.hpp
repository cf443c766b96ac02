// directory.hpp: which files of a plugins directory may be loaded, and under which path.
#pragma once

#include <string>

#include "base/result.hpp"

namespace raftcs::plugin {

// Follows links. False on a read-only mount, whatever the mode: Kubernetes gives its volumes 777.
bool is_world_writable(const std::string& path);
bool is_world_writable(int descriptor);

// Its mode can change while the node runs, so this precedes every load from it.
Status check_plugins_directory(const std::string& directory);

// Names the mistakes in a *.run file that the messages of exec do not.
Status check_program(const std::string& path, int descriptor);

// The path under which a directory entry is loaded and watched. Refuses a link that leads out of
// the directory, or into a world-writable subdirectory.
//
// A link to a sibling is an alias, so it gives the sibling. A link into a subdirectory keeps its
// own path, because an atomic update of the directory changes its target.
Result<std::string> resolve_plugin_file(const std::string& path);

}  // namespace raftcs::plugin
