// project_files.hpp: the files under projects/, which the build compiles into the program.
#pragma once

#include <span>
#include <string_view>

namespace tools {

// %name% is the name of the service, and %Class% that of its class.
struct ProjectFile {
  std::string_view language, name, text;
};

std::span<const ProjectFile> project_files();

}  // namespace tools
