// new_plugins.cpp: see new_plugins.hpp.
#include "server/lanes/new_plugins.hpp"

#include <algorithm>
#include <chrono>
#include <new>

#include "base/check.hpp"
#include "plugin/directory.hpp"
#include "plugin/elf_file.hpp"
#include "server/lanes/worker.hpp"

namespace raftcs::server {
namespace {

constexpr std::chrono::milliseconds kNewPluginsPause(1000), kChangedPluginPause(200);

void ignore_plugin_output(const raftcs_host_t*, int32_t, const char*, size_t) {}

// Such a library may be a dependency of a plugin.
bool is_plain_library(const std::string& path) {
  return path.ends_with(".so") && plugin::exported_symbols(path).is_ok() &&
         plugin::check_exports(path).code() == RAFTCS_ERR_PLUGIN_LOAD;
}

}  // namespace

NewPlugins::NewPlugins(const Options& options, List loaded)
    : directory_(std::filesystem::absolute(options.plugins_dir)),
      loaded_(std::move(loaded)),
      loader_(options.isolated) {}

// The first look inspects nothing. It comes before the node serves, so any later file is new.
void NewPlugins::start() {
  look(true);
  thread_ = std::thread(inherit_checks([this] {
    prepare_thread("rcs-plugins");
    run();
  }));
}

void NewPlugins::run() {
  while (true) {
    try {
      look(false);
    } catch (const std::bad_alloc&) {
      seen_.clear();  // Only advice is delayed: the next scan inspects every new file again.
    }
    const bool has_changed = std::ranges::any_of(
        seen_, [](const auto& each) { return each.second.stage == Stage::changed; });
    std::unique_lock lock(mutex_);
    if (stopped_.wait_for(lock, has_changed ? kChangedPluginPause : kNewPluginsPause,
                          [this] { return is_stopped_; }))
      return;
  }
}

void NewPlugins::stop() {
  loader_.cancel_calls();
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  lock.unlock();
  stopped_.notify_all();
  if (thread_.joinable()) thread_.join();
}

std::vector<PluginFile> NewPlugins::list() const {
  const std::lock_guard lock(mutex_);
  return list_;
}

void NewPlugins::look(bool is_first) {
  namespace fs = std::filesystem;
  const std::vector<PluginFile> known = loaded_();
  std::map<std::string, Seen> present;
  std::vector<PluginFile> found;
  std::error_code error, gone;
  for (fs::directory_iterator at(directory_, error); !error && at != fs::directory_iterator();
       at.increment(error)) {
    const std::string path = at->path();
    if (at->path().extension() != ".so" && at->path().extension() != ".run") continue;
    Seen& file = present[path];
    if (const auto before = seen_.find(path); before != seen_.end()) file = before->second;
    if (file.stage == Stage::loaded) continue;
    const auto listed = std::ranges::find(known, at->path().filename().string(), &PluginFile::file);
    if (listed != known.end() && listed->state != "refused") {
      file = {.stage = Stage::loaded};
      continue;
    }
    const plugin::FileMark mark = plugin::mark_of(path).value_or(plugin::FileMark());
    // Repairing the directory counts as a change of each file.
    const fs::perms permissions =
        at->status(gone).permissions() |
        (fs::status(directory_, gone).permissions() & fs::perms::others_write);
    if (mark != file.mark || permissions != file.permissions) {
      const bool was_refused = is_first && listed != known.end() && !listed->is_duplicate;
      if (file.found.state != "refused") file.found = {};
      if (was_refused && !is_plain_library(path)) file.found = *listed;
      file.mark = mark;
      file.permissions = permissions;
      file.stage = was_refused ? Stage::inspected : Stage::changed;
    } else if (file.stage == Stage::changed) {
      // A file that the node refused at its start keeps that state until it loads.
      const std::string state = file.found.state;
      file.found = inspect(path);
      if (!file.found.error.empty()) file.found.state = state;
      file.stage = Stage::inspected;
    }
    if (!file.found.file.empty()) found.push_back(file.found);
  }
  seen_ = std::move(present);
  std::ranges::sort(found, {}, &PluginFile::file);
  const std::lock_guard lock(mutex_);
  list_ = std::move(found);
}

PluginFile NewPlugins::inspect(const std::string& path) {
  PluginFile file;
  const std::string name = std::filesystem::path(path).filename();
  const Result<std::string> resolved = plugin::resolve_plugin_file(path);
  if (resolved && std::filesystem::path(*resolved).filename() != name) return file;  // an alias
  if (!loader_.can_run()) return file;
  raftcs_host_t host{};
  host.struct_size = sizeof host;
  host.log = ignore_plugin_output;
  const auto accept = [](const std::string&) { return Status::ok(); };
  const bool is_program = name.ends_with(".run");
  Status fit = resolved.status();
  if (fit.is_ok()) fit = plugin::check_plugins_directory(directory_);
  if (fit.is_ok()) fit = plugin::check_file(*resolved).status();
  if (fit.is_ok() && !is_program) fit = plugin::check_exports(*resolved);
  const Result<plugin::LoadedPlugin> plugin =
      !fit.is_ok() ? fit
      : is_program ? loader_.load(*resolved, &host, accept)
                   : loader_.inspect(*resolved, &host, accept, nullptr);
  if (plugin.status().code() == RAFTCS_ERR_UNSUPPORTED) return file;  // only loading it can tell
  file.file = name;
  file.error = plugin.status().text();
  if (plugin)
    for (const raftcs_sm_type_t* type : plugin->types) file.types.emplace_back(type->id);
  return file;
}

}  // namespace raftcs::server
