// plugin_files.hpp: the files that raftcs_plugin_open has opened.
#pragma once

#include <string>

#include "raftcs_plugin.h"

namespace raftcs::capi {

// The path of the file that offers this type. Empty if no opened file does.
std::string plugin_file_of(const raftcs_sm_type_t* type);

}  // namespace raftcs::capi
