// plugin_order.cpp: see plugin_order.hpp.
//
// If two files provide the same type, the first one loaded wins, and one added at run time is
// rejected. Files that ran before are loaded first, so file names cannot reverse this on restart.
#include "server/plugins/plugin_order.hpp"

#include "storage/record.hpp"
#include "storage/text_file.hpp"

namespace raftcs::server {
namespace {

constexpr char kOrderName[] = "plugins";

}  // namespace

std::vector<std::string> read_plugin_order(sys::FileSystem& fs, const std::string& directory) {
  std::vector<std::string> files;
  const auto stored = storage::read_text_file(fs, storage::join_path(directory, kOrderName));
  if (!stored) return files;
  std::string_view text = stored->text;
  for (size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    files.emplace_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  return files;
}

Status write_plugin_order(sys::FileSystem& fs, const std::string& directory,
                          const std::vector<std::string>& files) {
  std::string text;
  for (const std::string& file : files) text += file + "\n";
  return storage::write_text_file(fs, storage::join_path(directory, kOrderName), text);
}

}  // namespace raftcs::server
