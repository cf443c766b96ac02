// unused_plugins.hpp: the plugins of this node that no service uses, and what to do about each.
#pragma once

#include <string>
#include <vector>

#include "server/core/node_state.hpp"

namespace raftcs::server {

struct UnusedPlugin {
  std::string file;         // empty for embedded code
  std::string type;         // empty if the file is new and cannot be loaded
  std::string service;      // the name that its service would get by default
  std::string advice;       // a sentence with the command that is needed
  bool is_shipped = false;  // a built-in type that the node started with, which many leave unused
};

std::vector<UnusedPlugin> unused_plugins(const NodeState& node);

}  // namespace raftcs::server
