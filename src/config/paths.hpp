// paths.hpp: makes configured paths absolute, so that a later chdir cannot redirect them.
#pragma once

#include <string>

#include "base/result.hpp"
#include "config/settings.hpp"

namespace raftcs::config {

// Links are not followed, because deployments and key rotations replace them. "" stays empty.
Status make_absolute(std::string* path);

// `list` is the value of security.server_keys, which has both keys and files.
Status make_key_list_absolute(std::string* list);

// Covers all files that a client reads.
Status make_client_paths_absolute(Config* settings);

}  // namespace raftcs::config
