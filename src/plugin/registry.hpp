// registry.hpp: the state machine types of one node: in-process ones and those of plugins.
//
// Files may be dropped into the plugins directory while the node runs: rescan() picks them
// up (D10). A file that was refused is looked at again by every rescan, so replacing it
// (a rename over it) heals; writing into it does so only if it was refused before it was
// mapped. The code of a loaded file stays for the life of the process. When another file takes its
// place that is told, and the new one is loaded at the next start; sooner only for a service that
// cannot go on without it (find_for). Without a directory nothing is loaded from files (but for
// load_file).
//
// apart() gives the same types for services that run apart: each instance is in a process of its
// own, whatever the file is otherwise loaded for. Of files that keep_in_node() names they have just
// a thread of their own.
//
// With inspect_first(), a *.so file first runs in another process, where a faulty static
// initializer does no harm. This process loads it only for an inline service: until find_for() asks
// for a type, find() returns its out-of-process form.
//
// Threads: [any]; calls are serialised inside, but no lookup waits for a file that rescan() runs.
// The log function must not call back. Machines must be gone before the registry.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "plugin/embedded_type.hpp"
#include "plugin/host_with.hpp"
#include "plugin/loader.hpp"
#include "rsm/machine.hpp"

namespace raftcs::plugin {

// What an administrator sees of one file, or of the program's own types (file empty).
struct PluginInfo {
  std::string file;
  std::string name, version;
  std::vector<std::string> types;
  std::string error;  // why it was refused; then only `file` is set besides
  // Of the file: loaded, refused, or since it was loaded replaced or gone.
  std::string state = "loaded";
  bool isolated = false;  // its state machines run in processes of their own
  uint64_t mark = 0;      // as in rsm::TypeOrigin
  bool is_duplicate = false;  // it is refused because another file offers its type
};

class Registry : public rsm::TypeSource {
 public:
  using LogFn = std::function<void(int level, std::string_view text)>;  // raftcs_log_level

  explicit Registry(LogFn log);
  ~Registry() override;
  Registry(const Registry&) = delete;
  Registry& operator=(const Registry&) = delete;

  // Before the first file. The loader must outlive the registry.
  void set_apart(ApartLoader* apart) { apart_ = apart; }
  void inspect_first() { inspects_ = true; }  // requires set_apart()
  // Names of files. Before the first of them.
  void keep_in_node(std::function<bool(const std::string& file)> is_kept) {
    is_kept_in_node_ = std::move(is_kept);
  }
  // These files of the directory are loaded before others. Before it is set.
  void load_first(const std::vector<std::string>& files) {
    first_.insert(files.begin(), files.end());
  }
  // Adds an extension to host(). Call it before the first instance is created.
  void extend_host(const char* id, const void* offered) {
    auto& [extension, host_with] = *contexts_.try_emplace(id).first;
    service_host_ = host_with.emplace(service_host_, extension.c_str(), offered).get();
  }
  // The type must outlive the registry.
  Status register_type(const EmbeddedType& embedded);
  Status register_type(const raftcs_sm_type_t* type) { return register_type(EmbeddedType{type}); }
  // Where *.so files are loaded from, and those that the ApartLoader takes; scans it. Fails if it
  // is no directory that can be read, or one that everybody may write to. Refused files are no
  // failure: see list().
  Status set_directory(const std::string& directory);
  // A table service tries each version of its file on its own thread. A rescan runs only the
  // version `tried`, because one that hangs would block all rescans. These two never wait.
  void set_watched(const std::string& file, const FileMark& tried);
  void unwatch(const std::string& file);
  // Loads what is new. Gives the number of plugins that were added.
  Result<size_t> rescan();
  // One file from anywhere, as a tool wants it. Loaded before: the same answer again.
  Result<const LoadedPlugin*> load_file(const std::string& path);

  std::vector<PluginInfo> list() const;  // by file name

  const raftcs_sm_type_t* find(const std::string& type_id) override;
  const raftcs_sm_type_t* find_for(const std::string& type_id,
                                   const rsm::TypeNeeds& needs) override;
  rsm::TypeOffer offer(const std::string& type_id) override;
  rsm::TypeOrigin origin(const std::string& type_id) override;
  const raftcs_host_t* host() override { return service_host_; }
  rsm::TypeSource& apart() { return apart_types_; }

 private:
  struct Held : LoadedPlugin {
    bool outdated = false;  // a newer file of its name was loaded: only services it has use it
    std::optional<LoadedPlugin> own_process = std::nullopt;  // the same file for apart()
    std::optional<LoadedPlugin> in_process = std::nullopt;   // of an inspected file
    std::string load_error{};                                // why that failed
    bool is_only_inspected() const { return apart != nullptr && opened != nullptr; }
  };
  class ApartTypes final : public rsm::TypeSource {
   public:
    explicit ApartTypes(Registry& all) : all_(all) {}
    const raftcs_sm_type_t* find(const std::string& type_id) override;
    const raftcs_sm_type_t* find_for(const std::string& type_id,
                                     const rsm::TypeNeeds& needs) override;
    std::string why_none(const std::string& type_id) override;
    rsm::TypeOffer offer(const std::string& type_id) override { return all_.offer(type_id); }
    rsm::TypeOrigin origin(const std::string& type_id) override { return all_.origin(type_id); }
    const raftcs_host_t* host() override { return all_.host(); }

   private:
    Registry& all_;
  };
  Result<std::vector<std::string>> plugin_files() const;
  Result<LoadedPlugin> load(const std::string& path, const AcceptType& accept);
  bool runs_in_process(const LoadedPlugin& plugin) const;
  Result<LoadedPlugin> load_in_process(const LoadedPlugin& inspected, const AcceptType& accept);
  const raftcs_sm_type_t* find_inline(const std::string& type_id);
  Result<const LoadedPlugin*> load_once(const std::string& canonical,
                                        std::unique_lock<std::mutex>& lock);
  const raftcs_sm_type_t* find_locked(const std::string& type_id) const;
  Held* holder_of(const std::string& type_id, const raftcs_sm_type_t** type) const;
  const Held* last_holder_of(const std::string& type_id, const raftcs_sm_type_t** type) const;
  void load_newer(Held* held);
  bool is_in_former_directory(const std::string& file) const;
  bool is_untried(const std::string& file) const;
  void forget_table_plugins();
  const raftcs_sm_type_t* find_apart(const std::string& type_id);
  Status accept(const std::string& id, const Held* except = nullptr) const;
  void log(int level, std::string_view text) const;

  mutable std::mutex watched_mutex_;
  std::map<std::string, FileMark> watched_;
  std::mutex scan_mutex_;  // held throughout rescan() and load_file(); taken before mutex_
  mutable std::mutex mutex_;
  LogFn log_;
  raftcs_host_t host_{};
  ApartLoader* apart_ = nullptr;
  bool inspects_ = false;
  std::function<bool(const std::string& file)> is_kept_in_node_;
  std::string configured_directory_, directory_;  // the second has its links resolved
  std::set<std::string> first_;
  std::vector<std::unique_ptr<Held>> plugins_;
  std::vector<const Held*> forgotten_;  // by the rescan in progress
  std::vector<const raftcs_sm_type_t*> own_types_;
  std::map<std::string, rsm::TypeOrigin> own_origins_;  // by type id
  std::map<std::string, std::optional<HostWith>> contexts_;  // by extension id
  const raftcs_host_t* service_host_ = &host_;  // host_ with all of contexts_
  std::map<std::string, Status> refused_;        // by file
  std::map<std::string, std::string> no_newer_;  // path -> why the file there now is refused
  std::map<std::string, std::string> no_process_;  // path -> why no process can be made of it
  ApartTypes apart_types_{*this};
};

}  // namespace raftcs::plugin
