// directory.cpp: see directory.hpp.
#include "plugin/directory.hpp"

#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

namespace raftcs::plugin {

bool is_world_writable(const std::string& path) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0 || (file.st_mode & S_IWOTH) == 0) return false;
  struct statvfs mount{};
  return ::statvfs(path.c_str(), &mount) != 0 || (mount.f_flag & ST_RDONLY) == 0;
}

bool is_world_writable(int descriptor) {
  struct stat file{};
  if (::fstat(descriptor, &file) != 0 || (file.st_mode & S_IWOTH) == 0) return false;
  struct statvfs mount{};
  return ::fstatvfs(descriptor, &mount) != 0 || (mount.f_flag & ST_RDONLY) == 0;
}

Status check_plugins_directory(const std::string& directory) {
  if (!is_world_writable(directory)) return Status::ok();
  return {RAFTCS_ERR_PLUGIN_LOAD, "the plugins directory is world-writable: " + directory +
                                      "; check its files, and run 'chmod o-w' on it"};
}

Status check_program(const std::string& path, int descriptor) {
  if (::access(path.c_str(), X_OK) != 0)
    return {RAFTCS_ERR_PLUGIN_LOAD, "it is not executable (chmod +x)"};
  std::string head(256, '\0');
  if (::pread(descriptor, head.data(), head.size(), 0) < 0 || head.starts_with("\177ELF"))
    return Status::ok();
  if (!head.starts_with("#!"))
    return {RAFTCS_ERR_PLUGIN_LOAD, "it must begin with a line such as #!/usr/bin/env python3"};
  if (head.substr(0, head.find('\n')).ends_with('\r'))
    return {RAFTCS_ERR_PLUGIN_LOAD, "its first line ends with CR LF; save it with LF line ends"};
  return Status::ok();
}

Result<std::string> resolve_plugin_file(const std::string& path) {
  using Path = std::filesystem::path;
  std::error_code error;
  const Path directory = std::filesystem::canonical(Path(path).parent_path(), error);
  const Path target = error ? Path() : std::filesystem::canonical(path, error);
  if (error) return Status(RAFTCS_ERR_PLUGIN_LOAD, "it cannot be opened: " + error.message());
  Path parent = target.parent_path();
  if (parent == directory) return target.string();
  if (std::mismatch(directory.begin(), directory.end(), parent.begin(), parent.end()).first !=
      directory.end())
    return Status(RAFTCS_ERR_PLUGIN_LOAD, "it is a link that leads out of the directory");
  for (; parent != directory; parent = parent.parent_path())
    if (is_world_writable(parent.string()))
      return Status(RAFTCS_ERR_PLUGIN_LOAD,
                    "it is a link into the world-writable directory " + parent.string());
  return (directory / Path(path).filename()).string();
}

}  // namespace raftcs::plugin
