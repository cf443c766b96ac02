// sibling_files.hpp: finds out whether an executable reads data from the plugins directory.
#pragma once

#include <string>
#include <string_view>

namespace raftcs::server {

// Whether `content`, the file at `path`, has the name of a data file in or below its directory.
bool names_sibling_file(const std::string& path, std::string_view content);

}  // namespace raftcs::server
