// text_file.hpp: reads a whole user-written text file.
#pragma once

#include <string>

#include "base/result.hpp"

namespace raftcs::config {

Result<std::string> read_file(const std::string& path);  // errors begin with the path

}  // namespace raftcs::config
