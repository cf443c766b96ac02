// plugins.hpp: a server's plugins, either built in or loaded from a directory.
//
// Threads: list() any; load() before other threads start; find_new() and look_again() any worker
// thread that can wait for a plugin to start.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "isolated/loader.hpp"
#include "plugin/registry.hpp"
#include "plugin/settings_hosts.hpp"
#include "server/core/effects.hpp"
#include "server/core/options.hpp"
#include "server/plugins/plugin_errors.hpp"
#include "server/start/code_record.hpp"
#include "sys/file_system.hpp"

namespace raftcs::server {

class Plugins {
 public:
  using Log = std::function<void(int level, const std::string& line)>;
  Plugins(const Options& options, sys::FileSystem& fs, Log log)
      : options_(options),
        fs_(fs),
        log_(std::move(log)),
        isolated_(options.isolated),
        registry_([this](int level, std::string_view line) { log_for_plugin(level, line); }) {}

  Status load(const std::vector<plugin::EmbeddedType>& types);
  plugin::Registry& registry() { return registry_; }
  void cancel_calls() { isolated_.cancel_calls(); }  // called when the server stops

  // A copy, for the core loop: the registry's lock is held while files are being loaded.
  std::vector<PluginFile> list() const;
  // Records the files' load order for the next start. Requires: the data directory is open.
  void keep_order();
  // See code_record.hpp. Requires: the data directory is open, and no worker runs yet.
  std::vector<ChangedCode> open_code_record(Index log_end);
  void record_code();  // call after loading files; not on the core thread
  void record_stop();
  // Loads new plugin files, and returns whether there were any. Must not run on the core thread,
  // because dlopen can be slow.
  bool find_new();
  void look_again();  // rescans the directory for a halted service
  // Returns whether a new service of this type is decoupled.
  bool run_apart(const std::string& type) const;
  // [any thread] Does the type declare that the role `read` may send the command?
  bool is_subscription(const std::string& type, std::string_view command) const;
  // [any thread] Does the type have RAFTCS_SM_TYPED?
  bool is_typed(const std::string& type) const;
  rsm::ServiceCapabilities capabilities_of(const std::string& type) const;  // [any thread]

 private:
  void log_for_plugin(int level, std::string_view line);
  void refresh();
  void write_order();
  std::vector<TypeCode> user_code();

  const Options& options_;
  sys::FileSystem& fs_;
  const Log log_;
  std::mutex errors_mutex_;
  PluginErrors errors_;
  plugin::SettingsHosts settings_;
  isolated::Loader isolated_;
  plugin::Registry registry_;
  std::map<std::string, std::string> embedded_files_;  // by type
  std::optional<CodeRecord> code_record_;
  std::mutex rescan_mutex_;    // keeps refresh() from copying the state of an unfinished rescan
  std::string rescan_failed_;  // the last rescan error, which is logged only once
  mutable std::mutex mutex_;   // guards the members below
  std::vector<PluginFile> list_;
  using Subscriptions = std::map<std::string, std::set<std::string, std::less<>>>;  // by type
  Subscriptions subscriptions_;
  std::set<std::string> typed_;
  std::map<std::string, rsm::ServiceCapabilities> capabilities_;  // by type
  bool keeps_order_ = false;
  std::vector<std::string> order_;  // the order last written to the data directory
};

}  // namespace raftcs::server
