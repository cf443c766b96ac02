// paths.hpp: the paths of one service's state files within a directory.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "sys/file_system.hpp"

namespace raftcs::files {

constexpr char kStateFiles[] = "files-";  // the name prefix within a node's data directory

struct Where {
  std::string directory;
  std::string prefix;  // starts all their names; the directory may have other files

  std::string path(std::string_view name) const {
    return directory + "/" + prefix + std::string(name);
  }
  Result<std::vector<std::string>> list(sys::FileSystem& fs) const {  // without the prefix
    RCS_ASSIGN(all, fs.list(directory));
    std::vector<std::string> names;
    for (const std::string& name : all)
      if (name.starts_with(prefix)) names.push_back(name.substr(prefix.size()));
    return names;
  }
  Status remove_all(sys::FileSystem& fs) const {
    RCS_ASSIGN(names, list(fs));
    for (const std::string& name : names) RCS_TRY(fs.remove(path(name)));
    return Status::ok();
  }
};

inline Where of_service(const std::string& directory, uint64_t number) {
  return {directory, kStateFiles + std::to_string(number) + "-"};
}

}  // namespace raftcs::files
