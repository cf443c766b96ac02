// plugins.cpp: see plugins.hpp.
#include "server/start/plugins.hpp"

#include <algorithm>
#include <sstream>

#include "plugin/builtin_types.hpp"
#include "plugin/descriptor.hpp"
#include "rsm/services.hpp"
#include "server/plugins/plugin_order.hpp"
#include "server/start/start_check.hpp"
#include "sys/clock.hpp"

namespace raftcs::server {
namespace {

bool names(const std::vector<std::string>& files, const std::string& file) {
  return std::any_of(files.begin(), files.end(),
                     [&](const std::string& each) { return each == "*" || each == file; });
}

}  // namespace

Status Plugins::load(const std::vector<plugin::EmbeddedType>& types) {
  for (const auto& [service, values] : options_.service_settings) settings_.add(service, values);
  registry_.extend_host(rsm::kServiceHostsExtension, static_cast<rsm::ServiceHosts*>(&settings_));
  registry_.set_apart(&isolated_);
  registry_.inspect_first();
  registry_.keep_in_node(
      [this](const std::string& file) { return names(options_.isolated.in_node, file); });
  for (const plugin::EmbeddedType& type : types) {
    RCS_TRY(registry_.register_type(type));
    embedded_files_[type.type->id] = plugin::code_file_of(type).path;
  }
  if (!options_.plugins_dir.empty()) {
    registry_.load_first(read_plugin_order(fs_, options_.data_dir));
    RCS_TRY(registry_.set_directory(options_.plugins_dir));
  }
  for (const std::string& warning : unmatched_plugin_settings(fs_, options_))
    log_(RAFTCS_LOG_WARNING, warning);
  refresh();
  return Status::ok();
}

void Plugins::log_for_plugin(int level, std::string_view line) {
  if (level < RAFTCS_LOG_ERROR) return log_(level, std::string(line));
  std::unique_lock lock(errors_mutex_);
  const std::string admitted = errors_.admit(line, sys::mono_now());
  lock.unlock();
  if (!admitted.empty()) log_(level, admitted);
}

bool Plugins::is_subscription(const std::string& type, std::string_view command) const {
  const std::lock_guard lock(mutex_);
  const auto found = subscriptions_.find(type);
  return found != subscriptions_.end() && found->second.contains(command);
}

bool Plugins::is_typed(const std::string& type) const {
  const std::lock_guard lock(mutex_);
  return typed_.contains(type);
}

rsm::ServiceCapabilities Plugins::capabilities_of(const std::string& type) const {
  const std::lock_guard lock(mutex_);
  const auto found = capabilities_.find(type);
  return found != capabilities_.end() ? found->second : rsm::ServiceCapabilities();
}

void Plugins::refresh() {
  std::vector<PluginFile> files;
  for (const plugin::PluginInfo& info : registry_.list())
    files.push_back({info.file, info.name, info.version, info.types, info.error, info.state,
                     info.isolated, info.mark, info.is_duplicate});
  Subscriptions declared;
  std::set<std::string> typed;
  std::map<std::string, rsm::ServiceCapabilities> capabilities;
  for (const PluginFile& file : files)
    for (const std::string& id : file.types) {
      const raftcs_sm_type_t* type = registry_.find(id);
      if (type != nullptr) capabilities[id] = plugin::capabilities_of(*type, file.version);
      if (type != nullptr && (type->flags & RAFTCS_SM_TYPED) != 0) typed.insert(id);
      const char* text = type ? rsm::function_of(*type, &raftcs_sm_type_t::subscriptions) : nullptr;
      std::istringstream words(text == nullptr ? "" : text);
      for (std::string word; words >> word;) declared[id].insert(word);
    }
  record_code();
  const std::lock_guard lock(mutex_);
  list_ = std::move(files);
  subscriptions_ = std::move(declared);
  typed_ = std::move(typed);
  capabilities_ = std::move(capabilities);
  if (keeps_order_) write_order();
}

std::vector<TypeCode> Plugins::user_code() {
  std::vector<TypeCode> all;
  for (const plugin::PluginInfo& info : registry_.list())
    for (const std::string& type : info.types) {
      const raftcs_sm_type_t* offered = registry_.find(type);
      if (plugin::is_builtin_type(type) || (offered && (offered->flags & RAFTCS_SM_TABLES) != 0))
        continue;
      const auto embedded = embedded_files_.find(type);
      all.push_back({type,
                     embedded != embedded_files_.end() ? embedded->second
                                                       : options_.plugins_dir + "/" + info.file,
                     registry_.origin(type), registry_.offer(type).max});
    }
  return all;
}

std::vector<ChangedCode> Plugins::open_code_record(Index log_end) {
  code_record_.emplace(fs_, options_.data_dir, log_end,
                       [this](const std::string& line) { log_(RAFTCS_LOG_WARNING, line); });
  record_code();
  return code_record_->changes();
}

void Plugins::record_code() {
  if (code_record_) code_record_->runs(user_code());
}

void Plugins::record_stop() {
  if (code_record_) code_record_->stopped();
}

void Plugins::keep_order() {
  const std::lock_guard lock(mutex_);
  keeps_order_ = true;
  write_order();
}

// Requires: the mutex is locked.
void Plugins::write_order() {
  std::vector<std::string> order;
  for (const PluginFile& file : list_) {
    // A stop can interrupt the load of a replaced file, which must not lose its place by that.
    const bool has_run = !file.is_duplicate && std::ranges::count(order_, file.file) > 0;
    if (!file.file.empty() && (file.error.empty() || has_run)) order.push_back(file.file);
  }
  if (order == order_) return;
  const Status kept = write_plugin_order(fs_, options_.data_dir, order);
  if (!kept.is_ok())
    log_(RAFTCS_LOG_WARNING, "cannot record the loaded plugins for the next start: " + kept.text());
  order_ = std::move(order);
}

std::vector<PluginFile> Plugins::list() const {
  const std::lock_guard lock(mutex_);
  return list_;
}

bool Plugins::find_new() {
  const std::lock_guard lock(rescan_mutex_);
  const auto found = registry_.rescan();
  if (!found && found.status().text() != rescan_failed_)
    log_(RAFTCS_LOG_WARNING, found.status().text());
  rescan_failed_ = found ? std::string() : found.status().text();
  refresh();
  return found && *found > 0;
}

void Plugins::look_again() {
  const std::lock_guard lock(rescan_mutex_);
  if (!options_.plugins_dir.empty() && registry_.rescan()) refresh();
}

// Built-in types are trusted, and embedded types have no file that another process could run.
bool Plugins::run_apart(const std::string& type) const {
  for (const PluginFile& file : list()) {
    if (std::find(file.types.begin(), file.types.end(), type) == file.types.end()) continue;
    if (file.file.empty()) return false;
    if (isolated_.takes(file.file)) return true;
    return !plugin::is_builtin_type(type) && !names(options_.isolated.in_node, file.file) &&
           isolated_.can_run();
  }
  return false;
}

}  // namespace raftcs::server
