// paths.cpp: see paths.hpp.
#include "config/paths.hpp"

#include <unistd.h>

#include <filesystem>
#include <system_error>

namespace raftcs::config {

Status make_absolute(std::string* path) {
  if (path->empty() || path->starts_with('/')) return {};
  std::error_code error;
  std::filesystem::path absolute = std::filesystem::current_path(error);
  if (error)
    return {RAFTCS_ERR_IO, *path + ": cannot find the working directory: " + error.message() +
                               ". Use an absolute path"};
  // As after sudo in a private home directory, only the relative path leads there.
  if (::access(absolute.c_str(), X_OK) != 0) return {};
  for (const std::filesystem::path& part : std::filesystem::path(*path))
    if (part != ".") absolute /= part;
  *path = absolute.string();
  return {};
}

Status make_key_list_absolute(std::string* list) {
  std::string result;
  for (const std::string& item : split_list(*list)) {
    std::string path = item;
    if (::access(item.c_str(), F_OK) == 0) RCS_TRY(make_absolute(&path));
    // The list cannot express a directory that has a comma in its name.
    result.append(path.find(',') == std::string::npos ? path : item).append(",");
  }
  if (!result.empty()) result.pop_back();
  *list = std::move(result);
  return {};
}

Status make_client_paths_absolute(Config* settings) {
  std::string key = settings->text("security.key");
  std::string server_keys = settings->text("security.server_keys");
  RCS_TRY(make_absolute(&key));
  RCS_TRY(make_key_list_absolute(&server_keys));
  RCS_TRY(settings->set("security.key", key));
  return settings->set("security.server_keys", server_keys);
}

}  // namespace raftcs::config
