// sibling_files.hpp: finds out whether an executable reads data from the plugins directory.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace raftcs::server {

// A data file in or below the directory of `path` whose name occurs in `content`, its bytes.
std::optional<std::string> named_sibling_file(const std::string& path, std::string_view content);

}  // namespace raftcs::server
