// code_watcher.cpp: see code_watcher.hpp.
#include "server/table_workers/code_watcher.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/sha256.hpp"
#include "plugin/directory.hpp"
#include "server/table_workers/sibling_files.hpp"
#include "sys/clock.hpp"

namespace raftcs::server {
namespace {

// A file that did not load is tried again, because the cause may be elsewhere.
constexpr DurationNs kReloadFirstNs = 2 * kNsPerSecond, kReloadMaxNs = 60 * kNsPerSecond;
constexpr DurationNs kListOthersEveryNs = 2 * kNsPerSecond;

std::string dated_name(const std::string& path) {
  const plugin::FileMark mark = plugin::mark_of(path).value_or(plugin::FileMark());
  return path.substr(path.rfind('/') + 1) + " " + std::to_string(mark.size) + " " +
         std::to_string(mark.written_s) + " " + std::to_string(mark.written_ns);
}

std::string file_in_label(const std::string& label) {
  return label.substr(0, label.find(" (version "));
}

}  // namespace

CodeWatcher::CodeWatcher(const TableEnvironment& environment, ServiceNum service, WorkerSetup setup,
                         std::string notes, Report report)
    : environment_(environment),
      setup_(std::move(setup)),
      notes_(std::move(notes)),
      report_(std::move(report)),
      kept_(environment.fs, environment.options.data_dir, service) {}

// If the directory is a link, code stays with the release that it was loaded from.
std::string CodeWatcher::path_of(const std::string& file) const {
  const std::string& directory = environment_.options.plugins_dir;
  std::error_code error;
  const std::string resolved = std::filesystem::canonical(directory, error);
  return (error ? directory : resolved) + "/" + file;
}

std::optional<FileStamp> CodeWatcher::stamp_of_file(const std::string& file) const {
  if (file.empty()) return std::nullopt;
  return stamp_of(environment_.options.plugins_dir + "/" + file);
}

void CodeWatcher::publish_tried() {
  const std::lock_guard lock(check_mutex_);
  check_.file = file_;
  check_.stamp = tried_;
}

void CodeWatcher::request_check(uint64_t check) {
  const std::lock_guard lock(check_mutex_);
  check_.requested = check;
}

// The core takes the lock too, so it is not held while the disk is used.
void CodeWatcher::answer_check() {
  std::unique_lock lock(check_mutex_);
  if (check_.requested == 0) return;
  const Check check = check_;
  lock.unlock();
  if (stamp_of_file(check.file) != check.stamp) return;
  report_(CodeChecked{check.requested});
  lock.lock();
  if (check_.requested == check.requested) check_.requested = 0;
}

void CodeWatcher::open() {
  const raftcs_sm_type_t* type = environment_.plugins.registry().find(setup_.type);
  const bool is_in_process = type != nullptr && tables::service_of(*type) != nullptr;
  if (kept_.read() && !is_in_process && !environment_.options.plugins_dir.empty())
    active_file_ = kept_.head().file;
}

void CodeWatcher::drop() {
  kept_.remove();
  environment_.plugins.registry().unwatch(file_);
}

// Even if it does not load: a backup beside it must not take over.
bool CodeWatcher::change_to(const std::string& file) {
  if (file.empty() || file == file_ || !stamp_of(path_of(file))) return false;
  for (const PluginFile& plugin : environment_.plugins.list())
    if (plugin.file == file && !plugin.types.empty() &&
        std::ranges::count(plugin.types, setup_.type) == 0)
      return false;
  file_ = file;
  return true;
}

// Without a copy, only the record knows in which of two files deployments arrive.
bool CodeWatcher::change_to_deployed_file(const std::string& file) {
  const bool is_plugin =
      file.find('/') == std::string::npos && !environment_.options.plugins_dir.empty();
  if (is_embedded_ || !active_file_.empty() || !is_plugin || !change_to(file)) return false;
  reload(true);
  return true;
}

// A backup that has not changed since before the last deployment. It must not become a rollback
// only because the watched file is missing for a while.
bool CodeWatcher::is_leftover(const std::string& file) const {
  const KeptCode::Head& head = kept_.head();
  return file != head.file && std::ranges::count(head.neighbours, dated_name(path_of(file))) > 0 &&
         digest_of_file(path_of(file)) != head.digest;
}

void CodeWatcher::report_files() {
  plugin::Registry& registry = environment_.plugins.registry();
  if (reported_.watched != file_) registry.unwatch(reported_.watched);
  if (!file_.empty()) registry.set_watched(file_, responsive_);
  CodeFiles files{.watched = file_, .others = reported_.others};
  if (!file_.empty() && sys::mono_now() >= list_others_at_) {
    files.others = describe_other_files(environment_.options.plugins_dir);
    list_others_at_ = sys::mono_now() + kListOthersEveryNs;
  }
  for (const auto& list : {environment_.plugins.list(), environment_.list_new_plugins()})
    for (const PluginFile& plugin : list) {
      if (file_.empty() || plugin.file == file_ ||
          std::ranges::count(plugin.types, setup_.type) == 0)
        continue;
      const Result<std::string> path = plugin::resolve_plugin_file(path_of(plugin.file));
      const Result<std::string> own = plugin::resolve_plugin_file(path_of(file_));
      if (path && own && *path != *own) files.rivals.push_back(plugin.file);
    }
  if (std::exchange(reported_, files) != files) report_(std::move(files));
}

void CodeWatcher::poll() {
  if (is_embedded_) return;
  change_to(active_file_);
  report_files();
  const std::optional<FileStamp> now = stamp();
  const bool is_steady = std::exchange(seen_, now) == now;  // else it may be half written
  const std::shared_ptr<LoadedCode> code = code_.lock();
  const bool has_changed = is_steady && now != tried_;
  // A new owner or hard link changes the inode just as `cp -p` does.
  if (has_changed && code && now && tried_ && now->mark == tried_->mark &&
      digest_of_file(path_of(file_)) == code->digest) {
    tried_ = now;
    publish_tried();
  } else if (has_changed || sys::mono_now() >= retry_at_ || (code && code->is_outdated())) {
    reload(has_changed);
  }
}

void CodeWatcher::reload(bool has_changed) {
  if (has_changed) report_(CodeLoading{});
  const Mono begun = sys::mono_now();
  const Result<std::shared_ptr<LoadedCode>> loaded = load();
  if (tried_ && (loaded || sys::mono_now() - begun < kReloadFirstNs)) responsive_ = tried_->mark;
  if (loaded && !environment_.options.protects_deployments) (*loaded)->is_identified = false;
  CodeLoaded result{loaded ? *loaded : nullptr, loaded.status()};
  if (!loaded && tried_) result.digest = digest_of_file(path_of(file_));
  if (!is_embedded_ && tried_ && stamp() != tried_) {  // it was replaced again
    retry_at_ = sys::mono_now() + kReloadFirstNs;
    code_.reset();
    return;
  }
  retry_ns_ = has_changed || loaded ? kReloadFirstNs
                                    : std::clamp(2 * retry_ns_, kReloadFirstNs, kReloadMaxNs);
  retry_at_ = loaded ? Mono::never() : sys::mono_now() + (tried_ ? retry_ns_ : kReloadFirstNs);
  code_ = loaded ? *loaded : nullptr;
  list_others_at_ = {};
  report_files();
  report_(std::move(result));
  publish_tried();
  // This lets `plugin list` show the new file. One that hangs would hold up this thread.
  if (loaded && !is_embedded_ && !*setup_.is_cancelled) environment_.plugins.look_again();
}

Result<std::shared_ptr<LoadedCode>> CodeWatcher::load() {
  if (!stamp()) {
    plugin::Registry& registry = environment_.plugins.registry();
    if (!file_.empty() || registry.find(setup_.type) == nullptr) environment_.plugins.look_again();
    const raftcs_sm_type_t* type = registry.find(setup_.type);
    const rsm::TypeOrigin origin = registry.origin(setup_.type);
    seen_ = tried_ = std::nullopt;
    if (type == nullptr) return missing();
    if ((type->flags & RAFTCS_SM_TABLES) == 0)
      return {RAFTCS_ERR_PLUGIN_ABI, origin.file + " offers '" + setup_.type +
                                         "' without tables, and a service keeps its kind"};
    if (tables::service_of(*type) != nullptr) {
      auto code =
          load_embedded_code(setup_, *type, origin.version, environment_.options.build_id, notes_);
      is_embedded_ = code.is_ok();
      return code;
    }
    if (is_leftover(origin.file))
      return {RAFTCS_ERR_PLUGIN_LOAD,
              kept_.head().file + " is missing, and " + origin.file +
                  " is older than the active deployment; touch it to deploy it"};
    file_ = origin.file;
  }
  seen_ = tried_ = stamp();
  RCS_TRY(plugin::check_plugins_directory(environment_.options.plugins_dir));
  return load_code_file(setup_, path_of(file_), environment_.options.isolated.memory_bytes);
}

Status CodeWatcher::missing() const {
  std::string text = "no plugin or embedded class offers the type '" + setup_.type + "'";
  for (const PluginFile& file : environment_.plugins.list())
    if (file.state == "refused") text += "; " + file.file + " is refused: " + file.error;
  return {RAFTCS_ERR_PLUGIN_LOAD, text};
}

// A replay of the log passes through older deployments, which must not replace the copy.
void CodeWatcher::keep(const KeepCode& request) {
  CodeKept done{.token = request.token};
  const std::string deployed_file = file_in_label(request.label);
  const bool has_changed_file = change_to_deployed_file(deployed_file);
  if (!request.wants_copy) {
    (void)find_active(request);
  } else if (has_changed_file && request.is_restored) {
    done.status = {RAFTCS_ERR_NOT_FOUND, "a backup contains no code"};
  } else if (request.code == nullptr) {
    const Result<std::shared_ptr<LoadedCode>> found = find_active(request);
    done.status = found.status().with_context("the copy of the active code");
    if (found) done.code = *found;
  } else if (request.number > kept_.head().number) {
    const auto& code = static_cast<const LoadedCode&>(*request.code);
    const Result<std::string> content = code.content();
    active_file_ = file_ == deployed_file ? file_ : code.file();
    KeptCode::Head head{request.number, code.digest, active_file_};
    for (const PluginFile& plugin : environment_.plugins.list())
      head.neighbours.push_back(dated_name(path_of(plugin.file)));
    done.status = content ? kept_.write(head, *content) : content.status();
  }
  report_(std::move(done));
}

// Without `wants_copy`, this only settles which file to watch.
Result<std::shared_ptr<LoadedCode>> CodeWatcher::find_active(const KeepCode& request) {
  Status why(RAFTCS_ERR_NOT_FOUND, "there is none");
  if (request.wants_copy && (kept_.head().digest == request.digest || kept_.head().number == 0)) {
    const Result<std::string> content = kept_.read();
    if (!content) why = content.status();
    if (content && kept_.head().digest == request.digest)
      return load_code_copy(setup_, path_of(kept_.head().file), *content,
                            environment_.options.isolated.memory_bytes);
  }
  if (is_embedded_ || request.is_restored || request.number < kept_.head().number) return why;
  std::vector<std::string> others = reported_.rivals;
  for (const PluginFile& plugin : environment_.plugins.list())
    if (plugin.is_duplicate) others.push_back(plugin.file);
  for (const std::string& other : others) {
    const Result<std::string> content = read_code_file(path_of(other));
    if (other == file_ || !content || sha256_hex(*content) != request.digest) continue;
    const std::string& own = active_file_.empty() ? file_ : active_file_;
    if (own == file_in_label(request.label) || !active_file_.empty()) {  // deployments arrive there
      if (!request.wants_copy) break;
      return load_code_copy(setup_, path_of(own), *content,
                            environment_.options.isolated.memory_bytes);
    }
    file_ = active_file_ = other;
    reload(true);
    break;
  }
  return why;
}

}  // namespace raftcs::server
