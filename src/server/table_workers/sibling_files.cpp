// sibling_files.cpp: see sibling_files.hpp.
#include "server/table_workers/sibling_files.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <filesystem>

namespace raftcs::server {
namespace {

constexpr size_t kSiblingsMax = 1000;  // each one takes a search of the executable

// Debug information names sources and libraries, and any plain word occurs by chance.
bool is_data_file_name(const std::filesystem::path& name) {
  constexpr std::array kCode{".run", ".so",  ".new", ".c",   ".h", ".cc",
                             ".cpp", ".hpp", ".go",  ".mod", ".rs"};
  return name.has_extension() && std::ranges::count(kCode, name.extension().native()) == 0;
}

}  // namespace

bool names_sibling_file(const std::string& path, std::string_view content) {
  namespace fs = std::filesystem;
  std::error_code error;
  fs::recursive_directory_iterator at(fs::path(path).parent_path(),
                                      fs::directory_options::skip_permission_denied, error);
  for (size_t seen = 0; !error && at != end(at) && seen < kSiblingsMax;
       at.increment(error), ++seen) {
    const std::string name = at->path().filename();
    if (name == "node_modules" || name.starts_with('.') || at.depth() > 0)
      at.disable_recursion_pending();
    if (is_data_file_name(name) &&
        ::memmem(content.data(), content.size(), name.data(), name.size()) != nullptr)
      return true;
  }
  return false;
}

}  // namespace raftcs::server
