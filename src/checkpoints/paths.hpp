// paths.hpp: the paths of one service's state files within a directory.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"
#include "sys/file_system.hpp"

namespace raftcs::files {

constexpr char kStateFiles[] = "files-";           // the name prefix within a node's data directory
constexpr char kOwnDirectoryName[] = "directory";  // after a service's prefix (directory_root.hpp)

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
  Status remove_all(sys::FileSystem& fs) const;
};

// Removes a file of a data directory, or the root of a service with its own directory.
Status remove_entry(sys::FileSystem& fs, const std::string& directory, const std::string& name);
inline bool is_directory_root(std::string_view name) {
  return name.starts_with(kStateFiles) && name.ends_with(kOwnDirectoryName);
}

inline Where of_service(const std::string& directory, uint64_t number) {
  return {directory, kStateFiles + std::to_string(number) + "-"};
}

}  // namespace raftcs::files
