// sibling_files.hpp: finds the data in a plugins directory, which no digest covers.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace raftcs::server {

// A data file in or below the directory of `path` whose name occurs in `content`, its bytes.
std::optional<std::string> named_sibling_file(const std::string& path, std::string_view content);

// Names everything in the directory but plugins, their backups and installed packages, for a
// message. Code can compute a path, so no inspection proves that it does not read these.
std::string describe_other_files(const std::string& directory);

}  // namespace raftcs::server
