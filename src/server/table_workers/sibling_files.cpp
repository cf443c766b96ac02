// sibling_files.cpp: see sibling_files.hpp.
#include "server/table_workers/sibling_files.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>
#include <set>

namespace raftcs::server {
namespace {

constexpr size_t kSiblingsMax = 1000;  // each one takes a search of the executable

// Debug information names sources and libraries, and any plain word or version occurs by chance.
bool is_data_file_name(const std::filesystem::path& name) {
  constexpr std::array kCode{".run", ".so", ".new", ".o",   ".a",  ".out", ".c",
                             ".h",   ".cc", ".cpp", ".hpp", ".go", ".mod", ".rs"};
  const std::string extension = name.extension();
  return extension.find_first_not_of(".0123456789") != std::string::npos &&
         std::ranges::count(kCode, extension) == 0;
}

bool is_plugin_or_backup(std::filesystem::path name) {
  constexpr std::array kBackups{".bak", ".old", ".new", ".orig", ".tmp"};
  if (std::ranges::count(kBackups, name.extension().string()) > 0) name = name.stem();
  return name.extension() == ".run" || name.extension() == ".so";
}

}  // namespace

std::string describe_other_files(const std::string& directory) {
  constexpr size_t kNamedMax = 3;
  std::set<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error); !error && at != end(at);
       at.increment(error)) {
    std::string name = at->path().filename();
    // A Kubernetes volume keeps its versions under names that begin with two dots.
    if (!is_plugin_or_backup(name) && !name.starts_with("..") && name != "node_modules" &&
        name != "__pycache__")
      names.insert(std::move(name));
  }
  std::string text;
  for (size_t i = 0; i < kNamedMax && !names.empty(); ++i)
    text += (i == 0 ? "" : ", ") + names.extract(names.begin()).value();
  return names.empty() ? text : text + " and " + std::to_string(names.size()) + " more";
}

std::optional<std::string> named_sibling_file(const std::string& path, std::string_view content) {
  namespace fs = std::filesystem;
  std::error_code error;
  fs::recursive_directory_iterator at(fs::path(path).parent_path(),
                                      fs::directory_options::skip_permission_denied, error);
  for (size_t seen = 0; !error && at != end(at) && seen < kSiblingsMax;
       at.increment(error), ++seen) {
    std::string name = at->path().filename();
    if (name == "node_modules" || name.starts_with('.') || at.depth() > 0)
      at.disable_recursion_pending();
    std::error_code is_gone;
    if (is_data_file_name(name) && at->is_regular_file(is_gone) &&
        ::memmem(content.data(), content.size(), name.data(), name.size()) != nullptr)
      return name;
  }
  return std::nullopt;
}

}  // namespace raftcs::server
