// plugin_watch.cpp: see plugin_watch.hpp.
#include "cli/develop/plugin_watch.hpp"

#include <set>

namespace tools {

PluginWatch::PluginWatch(std::string directory)
    : directory_(std::move(directory)), reported_(look()), seen_(reported_) {}

PluginWatch::Files PluginWatch::look() const {
  constexpr int kFolderDepthMax = 3;
  static const std::set<std::string> modules = {".py", ".js",  ".mjs", ".cjs",
                                                ".ts", ".mts", ".jar", ".class"};
  Files files;
  std::error_code error, gone;
  using Walk = std::filesystem::recursive_directory_iterator;
  for (Walk at(directory_, std::filesystem::directory_options::skip_permission_denied, error);
       !error && at != Walk(); at.increment(error)) {
    const std::filesystem::path& path = at->path();
    const std::string name = path.filename(), extension = path.extension();
    const bool is_plugin = at.depth() == 0 && (extension == ".so" || extension == ".run");
    if (name.starts_with('.') || name == "node_modules" || at.depth() == kFolderDepthMax ||
        (at->is_directory(gone) && std::filesystem::exists(path / "pyvenv.cfg", gone)))
      at.disable_recursion_pending();
    else if ((is_plugin || modules.contains(extension)) && at->is_regular_file(gone))
      files[path.lexically_relative(directory_)] = {
          at->last_write_time(gone),  // with the permissions, because chmod +x repairs a program
          at->file_size(gone) * 4096 + static_cast<uintmax_t>(at->status(gone).permissions())};
  }
  return files;
}

std::vector<std::string> PluginWatch::unused_modules() const {
  std::vector<std::string> modules;
  for (const auto& [name, mark] : reported_) {
    if (name.ends_with(".run")) return {};
    if (!name.ends_with(".so") && name.find('/') == std::string::npos) modules.push_back(name);
  }
  return modules;
}

std::vector<std::string> PluginWatch::take_changed() {
  std::vector<std::string> changed;
  const Files before = std::exchange(seen_, look());
  if (before != seen_) return changed;
  for (const auto& [name, mark] : seen_)
    if (const auto old = reported_.find(name); old == reported_.end() || old->second != mark)
      changed.push_back(name);
  reported_ = seen_;
  return changed;
}

}  // namespace tools
