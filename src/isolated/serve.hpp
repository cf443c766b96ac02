// serve.hpp: serves a loaded plugin over the plugin protocol (docs/extend/plugin-protocol.md).
//
// Threads: one, which makes all calls into the plugin.
#pragma once

#include <string>

#include "base/result.hpp"

namespace raftcs::isolated {

// Loads the file and offers its types to who listens at the address; runs the calls that come.
// Comes back only when that is not possible: the other side ends this process when it has no more
// use for it.
Status serve(const std::string& path, const std::string& known_as, const std::string& address);

}  // namespace raftcs::isolated
