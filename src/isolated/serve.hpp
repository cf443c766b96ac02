// serve.hpp: serves a loaded plugin over the plugin protocol (docs/extend/plugin-protocol.md).
//
// Threads: one, which makes all calls into the plugin.
#pragma once

#include <string>

#include "base/result.hpp"

namespace raftcs::isolated {

// Loads the plugin, offers its types to the node at `address`, and runs the node's calls. Returns
// only on an error: the node kills this process when it no longer needs it.
Status serve(const std::string& path, const std::string& known_as, const std::string& address);

}  // namespace raftcs::isolated
