// registry.cpp: the directory, the table of types, the host that plugins see.
#include "plugin/registry.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <filesystem>

#include "plugin/descriptor.hpp"
#include "plugin/directory.hpp"
#include "plugin/files_type.hpp"
#include "plugin/builtin_types.hpp"
#include "rsm/hash.hpp"
#include "rsm/services.hpp"

namespace raftcs::plugin {
namespace {

namespace fs = std::filesystem;

void host_log(const raftcs_host_t* host, int32_t level, const char* utf8, size_t len) {
  const auto* log = static_cast<const Registry::LogFn*>(host->ctx);
  if (!*log || utf8 == nullptr) return;
  try {
    if (level == RAFTCS_LOG_ERROR) rsm::words_of_failure().assign(utf8, len);
    (*log)(level, std::string_view(utf8, len));
  } catch (...) {  // nothing may be thrown through a plugin
  }
}
const void* host_extension(const raftcs_host_t*, const char*) { return nullptr; }

bool is_replaced(const LoadedPlugin& plugin) {
  const std::optional<FileMark> now = mark_of(plugin.path);
  return now && *now != plugin.mark;
}

uint64_t number_of(const FileMark& mark) {
  uint64_t number = 0;
  for (const uint64_t part :
       {mark.device, mark.inode, mark.size, static_cast<uint64_t>(mark.written_s),
        static_cast<uint64_t>(mark.written_ns)})
    number = rsm::mix(number, part);
  return number;
}

rsm::TypeOrigin origin_of(const EmbeddedType& embedded) {
  const CodeFile file = code_file_of(embedded);
  const std::optional<FileMark> mark = mark_of(file.path);
  const std::string& version = embedded.version;
  uint64_t number = mark ? number_of(*mark) : 0;
  if (!version.empty()) number = rsm::hash64(number, version.data(), version.size());
  return {file.name, version, number};
}

std::string state_of(const LoadedPlugin& plugin) {
  if (!mark_of(plugin.path)) return "gone";
  return is_replaced(plugin) ? "replaced" : "loaded";
}

}  // namespace

Registry::Registry(LogFn log) : log_(std::move(log)) {
  host_.struct_size = sizeof host_;
  host_.abi_minor = RAFTCS_PLUGIN_ABI_MINOR;
  host_.ctx = &log_;
  host_.log = &host_log;
  host_.extension = &host_extension;
}

Registry::~Registry() {
  for (const auto& plugin : plugins_)
    unload_plugin(plugin->in_process ? *plugin->in_process : *plugin);
}

void Registry::log(int level, std::string_view text) const {
  if (log_) log_(level, text);
}

Status Registry::accept(const std::string& id, const Held* except) const {
  for (const raftcs_sm_type_t* type : own_types_)
    if (id == type->id)
      return Status(RAFTCS_ERR_ALREADY_EXISTS, "type '" + id + "' is offered by this program");
  const raftcs_sm_type_t* taken = nullptr;
  const Held* const by = holder_of(id, &taken);
  if (by == nullptr || by == except) return Status::ok();
  return Status(RAFTCS_ERR_ALREADY_EXISTS,
                "type '" + id + "' is offered by " + by->file + " already");
}

Status Registry::register_type(const EmbeddedType& embedded) {
  const raftcs_sm_type_t* const type = embedded.type;
  const std::lock_guard<std::mutex> lock(mutex_);
  RCS_TRY(check_type(type).with_context("an in-process state machine was refused"));
  RCS_TRY(accept(type->id));
  if ((type->flags & RAFTCS_SM_TABLES) != 0 && (embedded.context || !type->extension))
    return Status(RAFTCS_ERR_INVALID_ARGUMENT,
                  "a table service needs its extension, and takes its context from there");
  RCS_ASSIGN(offered, with_files(type));
  own_types_.push_back(offered);
  own_origins_[type->id] = origin_of(embedded);
  if (embedded.context == nullptr) return Status::ok();
  auto& [extension, with_context] = *contexts_.try_emplace(context_extension_of(embedded)).first;
  service_host_ = with_context.emplace(service_host_, extension.c_str(), embedded.context).get();
  return Status::ok();
}

Status Registry::set_directory(const std::string& directory) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    std::error_code ec;
    const fs::path canonical = fs::canonical(directory, ec);
    struct stat st;
    if (ec || stat(canonical.c_str(), &st) != 0 || !S_ISDIR(st.st_mode))
      return Status(RAFTCS_ERR_PLUGIN_LOAD,
                    "the plugins directory " + directory + " does not exist");
    RCS_TRY(check_plugins_directory(directory));
    configured_directory_ = fs::absolute(directory, ec).string();
    directory_ = canonical.string();
    refused_.clear();
  }
  return rescan().status();
}

// The names in the directory that are loaded, sorted: every node loads in the same order, but for
// those that ran already.
Result<std::vector<std::string>> Registry::plugin_files() const {
  std::error_code ec;
  fs::directory_iterator it(directory_, ec);
  std::vector<std::string> names;
  for (; !ec && it != fs::directory_iterator(); it.increment(ec)) {
    std::string name = it->path().filename().string();
    if (it->path().extension() == ".so" || (apart_ != nullptr && apart_->takes(name)))
      names.push_back(std::move(name));
  }
  if (ec)
    return Status(RAFTCS_ERR_PLUGIN_LOAD,
                  "the plugins directory " + directory_ + " cannot be read: " + ec.message());
  std::sort(names.begin(), names.end());
  std::stable_partition(names.begin(), names.end(),
                        [this](const std::string& name) { return first_.contains(name); });
  return names;
}

Result<LoadedPlugin> Registry::load(const std::string& path, const AcceptType& accept) {
  if (fs::path(path).parent_path() == directory_) RCS_TRY(check_plugins_directory(directory_));
  if (apart_ != nullptr && apart_->takes(fs::path(path).filename().string()))
    return apart_->load(path, &host_, accept);
  const auto opened = std::make_shared<sys::Descriptor>(sys::open_retry(path, O_RDONLY));
  if (inspects_ && apart_->can_run()) {
    RCS_TRY(check_file(path).status());
    RCS_TRY(check_exports(path));
    Result<LoadedPlugin> inspected = apart_->inspect(path, &host_, accept, opened);
    if (inspected) inspected->opened = opened;
    if (inspected && runs_in_process(*inspected)) return load_in_process(*inspected, accept);
    if (inspected.status().code() != RAFTCS_ERR_UNSUPPORTED) return inspected;
  }
  Result<LoadedPlugin> plugin = load_plugin(path, &host_, accept);
  if (plugin) plugin->opened = opened;
  return plugin;
}

// Will its new services? Older ones may do so in any case: see find_inline().
bool Registry::runs_in_process(const LoadedPlugin& plugin) const {
  if (is_kept_in_node_ && is_kept_in_node_(plugin.file)) return true;
  return std::any_of(plugin.types.begin(), plugin.types.end(), [](const raftcs_sm_type_t* type) {
    return is_builtin_type(type->id) && (type->flags & RAFTCS_SM_ON_DISK) == 0;
  });
}

// Loads the very file that was inspected. By its name where possible, for $ORIGIN.
Result<LoadedPlugin> Registry::load_in_process(const LoadedPlugin& inspected,
                                               const AcceptType& accept) {
  if (mark_of(*inspected.opened) != inspected.mark)
    return Status(RAFTCS_ERR_PLUGIN_LOAD,
                  "it was modified after its inspection; rename a new file over it");
  std::string path = inspected.path;
  if (mark_of(path) != inspected.mark)
    path = "/proc/self/fd/" + std::to_string(inspected.opened->get());
  if (!mark_of(path))
    return Status(RAFTCS_ERR_PLUGIN_LOAD,
                  "it was replaced after its inspection, and without /proc the old file cannot be "
                  "loaded; restart the node");
  RCS_ASSIGN(plugin, load_plugin(path, &host_, accept, inspected.path));
  plugin.path = inspected.path;
  plugin.file = inspected.file;
  plugin.opened = inspected.opened;
  return plugin;
}

void Registry::set_watched(const std::string& file, const FileMark& tried) {
  const std::lock_guard<std::mutex> lock(watched_mutex_);
  watched_[file] = tried;
}

void Registry::unwatch(const std::string& file) {
  const std::lock_guard<std::mutex> lock(watched_mutex_);
  watched_.erase(file);
}

bool Registry::is_untried(const std::string& file) const {
  const std::optional<FileMark> now = mark_of(directory_ + "/" + file);
  const std::lock_guard<std::mutex> lock(watched_mutex_);
  const auto found = watched_.find(file);
  return found != watched_.end() && now && *now != found->second;
}

// The directory is a link that was changed after this file was loaded.
bool Registry::is_in_former_directory(const std::string& file) const {
  return std::any_of(plugins_.begin(), plugins_.end(), [&](const auto& plugin) {
    return !plugin->outdated && plugin->file == file &&
           fs::path(plugin->path).parent_path() != directory_;
  });
}

// Table services run whatever their file holds now, so a replaced or removed file is forgotten.
void Registry::forget_table_plugins() {
  for (const auto& plugin : plugins_) {
    const bool is_tables = std::all_of(plugin->types.begin(), plugin->types.end(), [](auto* type) {
      return (type->flags & RAFTCS_SM_TABLES) != 0 && type->extension == nullptr;
    });
    if (plugin->outdated || !is_tables || is_untried(plugin->file)) continue;
    if (state_of(*plugin) == "loaded" && !is_in_former_directory(plugin->file)) continue;
    first_.insert(plugin->file);  // or a copy of the old file could take over its types
    plugin->outdated = true;
    plugin->opened.reset();
    forgotten_.push_back(plugin.get());
  }
}

Result<size_t> Registry::rescan() {
  const std::lock_guard<std::mutex> scanning(scan_mutex_);
  std::unique_lock<std::mutex> lock(mutex_);
  if (directory_.empty()) return size_t{0};
  std::error_code error;
  if (const fs::path now = fs::canonical(configured_directory_, error); !error) directory_ = now;
  forget_table_plugins();
  const Result<std::vector<std::string>> names = plugin_files();
  if (!names) {
    forgotten_.clear();
    return names.status();
  }
  const size_t before = plugins_.size();
  std::map<std::string, Status> refused;
  for (const std::string& name : *names) {
    if (is_in_former_directory(name)) continue;
    if (is_untried(name)) {
      refused.insert(refused_.extract(name));
      continue;
    }
    const Result<std::string> path = resolve_plugin_file((fs::path(directory_) / name).string());
    const Status status = path ? load_once(*path, lock).status() : path.status();
    if (status.is_ok()) continue;
    if (refused_[name].text() != status.text())
      log(RAFTCS_LOG_WARNING, "plugin file " + name + " is refused: " + status.text());
    refused[name] = status;
  }
  refused_ = std::move(refused);
  forgotten_.clear();
  return plugins_.size() - before;
}

// Releases the lock while the file runs, because the apply thread looks up types for each entry.
Result<const LoadedPlugin*> Registry::load_once(const std::string& canonical,
                                                std::unique_lock<std::mutex>& lock) {
  for (const auto& plugin : plugins_)
    if (plugin->path == canonical && !plugin->outdated)
      return static_cast<const LoadedPlugin*>(plugin.get());
  lock.unlock();
  Result<LoadedPlugin> plugin = load(canonical, [this](const std::string& id) {
    const std::lock_guard<std::mutex> accepting(mutex_);
    return accept(id);
  });
  lock.lock();
  if (!plugin) return plugin.status();
  for (const raftcs_sm_type_t* type : plugin->types) {
    const Status accepted = accept(type->id);  // load_newer() may have added it meanwhile
    if (!accepted.is_ok()) unload_plugin(*plugin);
    RCS_TRY(accepted);
  }
  plugins_.push_back(std::make_unique<Held>(Held{std::move(*plugin)}));
  const LoadedPlugin* loaded = plugins_.back().get();
  log(RAFTCS_LOG_INFO, "plugin " + loaded->name + " " + loaded->version + " loaded from " +
                           loaded->file + " with " + std::to_string(loaded->types.size()) +
                           " type(s)");
  return loaded;
}

Result<const LoadedPlugin*> Registry::load_file(const std::string& path) {
  const std::lock_guard<std::mutex> scanning(scan_mutex_);
  std::unique_lock<std::mutex> lock(mutex_);
  std::error_code ec;
  const fs::path canonical = fs::canonical(path, ec);
  if (ec) return Status(RAFTCS_ERR_PLUGIN_LOAD, path + ": it cannot be opened: " + ec.message());
  Result<const LoadedPlugin*> loaded = load_once(canonical.string(), lock);
  if (!loaded.is_ok()) return loaded.status().with_context(path);
  return loaded;
}

std::vector<PluginInfo> Registry::list() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  std::vector<PluginInfo> all;
  if (!own_types_.empty()) {
    PluginInfo own;
    own.name = "in-process";
    for (const raftcs_sm_type_t* type : own_types_) own.types.emplace_back(type->id);
    all.push_back(std::move(own));
  }
  for (const auto& plugin : plugins_) {
    if (plugin->outdated) continue;
    PluginInfo info{plugin->file, plugin->name, plugin->version, {}, {}, state_of(*plugin)};
    info.isolated = (plugin->apart != nullptr && !plugin->in_process) || plugin->own_process;
    info.mark = number_of(plugin->mark);
    for (const raftcs_sm_type_t* type : plugin->types) info.types.emplace_back(type->id);
    info.error = plugin->load_error;
    const auto why = no_newer_.find(plugin->path);
    if (why != no_newer_.end() && info.state == "replaced")
      info.error = "the replacement file is refused: " + why->second;
    all.push_back(std::move(info));
  }
  for (const auto& [file, why] : refused_) {
    all.push_back({file, {}, {}, {}, why.text(), "refused"});
    all.back().is_duplicate = why.code() == RAFTCS_ERR_ALREADY_EXISTS;
  }
  std::stable_sort(all.begin(), all.end(),
                   [](const PluginInfo& a, const PluginInfo& b) { return a.file < b.file; });
  return all;
}

Registry::Held* Registry::holder_of(const std::string& type_id,
                                    const raftcs_sm_type_t** found) const {
  for (const auto& plugin : plugins_) {
    if (plugin->outdated) continue;
    for (const raftcs_sm_type_t* type : plugin->types) {
      if (type_id != type->id) continue;
      *found = type;
      return plugin.get();
    }
  }
  return nullptr;
}

// A type does not vanish while a rescan runs the new version of its file.
const Registry::Held* Registry::last_holder_of(const std::string& type_id,
                                               const raftcs_sm_type_t** found) const {
  if (const Held* const held = holder_of(type_id, found)) return held;
  for (const Held* plugin : forgotten_)
    for (const raftcs_sm_type_t* type : plugin->types) {
      if (type_id != type->id) continue;
      *found = type;
      return plugin;
    }
  return nullptr;
}

const raftcs_sm_type_t* Registry::find_locked(const std::string& type_id) const {
  const raftcs_sm_type_t* found = nullptr;
  for (const raftcs_sm_type_t* type : own_types_)
    if (type_id == type->id) return type;
  last_holder_of(type_id, &found);
  return found;
}

const raftcs_sm_type_t* Registry::find(const std::string& type_id) {
  const std::lock_guard<std::mutex> lock(mutex_);
  return find_locked(type_id);
}

const raftcs_sm_type_t* Registry::find_inline(const std::string& type_id) {
  const raftcs_sm_type_t* type = find_locked(type_id);
  Held* const held = holder_of(type_id, &type);
  if (held == nullptr || !held->is_only_inspected()) return type;
  if (!held->in_process) {
    auto loaded = load_in_process(*held, [](const std::string&) { return Status::ok(); });
    if (!loaded && held->load_error != loaded.status().text())
      log(RAFTCS_LOG_WARNING,
          "plugin file " + held->file + " cannot be loaded in-process: " + loaded.status().text());
    held->load_error = loaded.status().text();
    if (!loaded) return nullptr;
    held->in_process = std::move(*loaded);
  }
  for (const raftcs_sm_type_t* each : held->in_process->types)
    if (type_id == each->id) return each;
  return nullptr;
}

const raftcs_sm_type_t* Registry::find_for(const std::string& type_id,
                                           const rsm::TypeNeeds& needs) {
  const std::lock_guard<std::mutex> lock(mutex_);
  const raftcs_sm_type_t* type = find_inline(type_id);
  if (type != nullptr && needs.are_met_by(*type)) return type;
  if (Held* const held = holder_of(type_id, &type)) load_newer(held);
  return find_inline(type_id);
}

// One that is refused is said to be so once, however often it is looked at.
void Registry::load_newer(Held* held) {
  if (!is_replaced(*held)) return;
  const auto accept_newer = [this, held](const std::string& id) { return accept(id, held); };
  const Status allowed = resolve_plugin_file(held->path).status();
  Result<LoadedPlugin> newer = allowed.is_ok() ? load(held->path, accept_newer) : allowed;
  if (!newer) {
    std::string& told = no_newer_[held->path];
    if (told != newer.status().text())
      log(RAFTCS_LOG_WARNING, "the file that replaced " + held->file +
                                  " is refused: " + newer.status().text());
    told = newer.status().text();
    return;
  }
  no_newer_.erase(held->path);
  held->outdated = true;
  log(RAFTCS_LOG_INFO, "plugin " + newer->name + " " + newer->version + " loaded from " +
                           newer->file + " in addition to " + held->version +
                           ": a service cannot continue with the older one");
  plugins_.push_back(std::make_unique<Held>(Held{std::move(*newer)}));
}

const raftcs_sm_type_t* Registry::find_apart(const std::string& type_id) {
  const raftcs_sm_type_t* type = find_locked(type_id);
  Held* const held = holder_of(type_id, &type);
  if (held != nullptr && held->is_only_inspected() && !held->own_process)
    held->own_process = static_cast<const LoadedPlugin&>(*held);
  if (held == nullptr || held->apart != nullptr || apart_ == nullptr || !apart_->can_run())
    return type;
  if (is_kept_in_node_ && is_kept_in_node_(fs::path(held->path).filename().string())) return type;
  if (!held->own_process) {
    Result<LoadedPlugin> own = apart_->load(
        held->path, &host_, [](const std::string&) { return Status::ok(); }, held->opened);
    if (!own) {
      no_process_[held->path] = own.status().text();
      return nullptr;
    }
    no_process_.erase(held->path);
    held->own_process = std::move(*own);
  }
  for (const raftcs_sm_type_t* own : held->own_process->types)
    if (type_id == own->id) return own;
  return nullptr;
}

const raftcs_sm_type_t* Registry::ApartTypes::find(const std::string& type_id) {
  const std::lock_guard<std::mutex> lock(all_.mutex_);
  return all_.find_apart(type_id);
}

const raftcs_sm_type_t* Registry::ApartTypes::find_for(const std::string& type_id,
                                                       const rsm::TypeNeeds& needs) {
  const std::lock_guard<std::mutex> lock(all_.mutex_);
  const raftcs_sm_type_t* type = all_.find_apart(type_id);
  if (type == nullptr || needs.are_met_by(*type)) return type;
  if (Held* const held = all_.holder_of(type_id, &type)) all_.load_newer(held);
  return all_.find_apart(type_id);
}

std::string Registry::ApartTypes::why_none(const std::string& type_id) {
  const std::lock_guard<std::mutex> lock(all_.mutex_);
  const raftcs_sm_type_t* type = nullptr;
  const Held* const held = all_.holder_of(type_id, &type);
  const auto why = held == nullptr ? all_.no_process_.end() : all_.no_process_.find(held->path);
  return why == all_.no_process_.end() ? std::string() : held->file + ": " + why->second;
}

rsm::TypeOrigin Registry::origin(const std::string& type_id) {
  const std::lock_guard<std::mutex> lock(mutex_);
  const raftcs_sm_type_t* type = nullptr;
  if (const Held* const held = last_holder_of(type_id, &type))
    return {held->file, held->version, number_of(held->mark)};
  const auto own = own_origins_.find(type_id);
  return own == own_origins_.end() ? rsm::TypeOrigin() : own->second;
}

rsm::TypeOffer Registry::offer(const std::string& type_id) {
  const std::lock_guard<std::mutex> lock(mutex_);
  const raftcs_sm_type_t* type = find_locked(type_id);
  if (type == nullptr) return {};
  const Held* const held = holder_of(type_id, &type);
  return {type->apply_version_min, type->apply_version_max, held != nullptr && is_replaced(*held)};
}

}  // namespace raftcs::plugin
