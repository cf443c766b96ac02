// sibling_files.cpp: see sibling_files.hpp.
#include "server/table_workers/sibling_files.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>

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

}  // namespace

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
