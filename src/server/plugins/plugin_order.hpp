// plugin_order.hpp: persists which plugin files have run on this node (plugin_order.cpp).
#pragma once

#include <string>
#include <vector>

#include "base/result.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

// Returns an empty list if there are no plugins or their order is unknown.
std::vector<std::string> read_plugin_order(sys::FileSystem& fs, const std::string& directory);
Status write_plugin_order(sys::FileSystem& fs, const std::string& directory,
                          const std::vector<std::string>& files);

}  // namespace raftcs::server
