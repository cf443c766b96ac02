// table_threads.cpp: see table_threads.hpp.
#include "server/table_workers/table_threads.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <set>
#include <system_error>

#include "plugin/directory.hpp"
#include "server/lanes/worker.hpp"
#include "server/table_workers/loaded_code.hpp"
#include "server/table_workers/worker_driver.hpp"

namespace raftcs::server {
namespace {

constexpr int kWatchFileMs = 200;
// A file that did not load is tried again, because the cause may be elsewhere.
constexpr DurationNs kReloadFirstNs = 2 * kNsPerSecond, kReloadMaxNs = 60 * kNsPerSecond;
// After this time no client is still resending a call from before the restart.
constexpr DurationNs kCrashNoteNs = 600 * kNsPerSecond, kQueryCrashNoteNs = 30 * kNsPerSecond;

std::string no_thread_text(const std::system_error& error) {
  return "cannot start a thread: " + error.code().message() +
         "; raise the node's limit of threads (TasksMax, pids.max or ulimit -u)";
}

}  // namespace

// Finds the code of a type, and loads it again whenever its file changes.
class CodeWatcher {
 public:
  CodeWatcher(const TableThreads::Environment& environment, WorkerSetup setup, std::string notes)
      : environment_(environment), setup_(std::move(setup)), notes_(std::move(notes)) {}

  // Returns nullopt if nothing has changed.
  std::optional<CodeLoaded> poll() {
    if (is_embedded_) return std::nullopt;
    const std::optional<plugin::FileMark> mark = plugin::mark_of(path_);
    const bool is_steady = std::exchange(seen_, mark) == mark;  // else it may be half written
    const std::shared_ptr<LoadedCode> code = code_.lock();
    const bool has_changed = is_steady && mark != tried_;
    if (!has_changed && sys::mono_now() < retry_at_ && !(code && code->is_outdated()))
      return std::nullopt;
    Result<std::shared_ptr<LoadedCode>> loaded = load();
    if (!loaded && tried_ && plugin::mark_of(path_) != tried_) return std::nullopt;  // superseded
    retry_ns_ = has_changed || loaded ? kReloadFirstNs : std::min(2 * retry_ns_, kReloadMaxNs);
    retry_at_ = loaded ? Mono::never() : sys::mono_now() + (tried_ ? retry_ns_ : kReloadFirstNs);
    code_ = loaded ? *loaded : nullptr;
    return CodeLoaded{loaded ? *loaded : nullptr, loaded.status()};
  }
  // Lets `plugin list` show the new file.
  void refresh_registry() {
    if (!is_embedded_) environment_.plugins.look_again();
  }

 private:
  Result<std::shared_ptr<LoadedCode>> load() {
    if (!plugin::mark_of(path_)) {
      plugin::Registry& registry = environment_.plugins.registry();
      if (!path_.empty() || registry.find(setup_.type) == nullptr) refresh_registry();
      const raftcs_sm_type_t* type = registry.find(setup_.type);
      const rsm::TypeOrigin origin = registry.origin(setup_.type);
      seen_ = tried_ = std::nullopt;
      if (type == nullptr) return missing();
      if ((type->flags & RAFTCS_SM_TABLES) == 0)
        return {RAFTCS_ERR_PLUGIN_ABI, origin.file + " offers '" + setup_.type +
                                           "' without tables, and a service keeps its kind"};
      if (tables::service_of(*type) != nullptr) {
        auto code = load_embedded_code(setup_, *type, origin.version, notes_);
        is_embedded_ = code.is_ok();
        return code;
      }
      path_ = environment_.options.plugins_dir + "/" + origin.file;
    }
    seen_ = tried_ = plugin::mark_of(path_);
    RCS_TRY(plugin::check_plugins_directory(environment_.options.plugins_dir));
    return load_code_file(setup_, path_, environment_.options.isolated.memory_bytes);
  }

  Status missing() const {
    std::string text = "no plugin or embedded class offers the type '" + setup_.type + "'";
    for (const PluginFile& file : environment_.plugins.list())
      if (file.state == "refused") text += "; " + file.file + " is refused: " + file.error;
    return {RAFTCS_ERR_PLUGIN_LOAD, text};
  }

  const TableThreads::Environment& environment_;
  const WorkerSetup setup_;
  const std::string notes_;
  bool is_embedded_ = false;
  std::string path_;
  std::optional<plugin::FileMark> seen_, tried_;
  std::weak_ptr<LoadedCode> code_;
  DurationNs retry_ns_ = kReloadFirstNs;
  Mono retry_at_;
};

// The calls that embedded code was running when this node's last process ended. The client resends
// such a call, and it would crash each leader in turn, so it fails once instead.
class CrashNotes {
 public:
  void read(sys::FileSystem& fs, const std::string& directory, const std::string& prefix) {
    const Result<std::vector<std::string>> names = fs.list(directory);
    const std::lock_guard lock(mutex_);
    for (const std::string& name : names ? *names : std::vector<std::string>()) {
      if (!name.starts_with(prefix)) continue;
      const std::string path = std::string(directory).append("/").append(name);
      const sys::Descriptor file(sys::open_retry(path, O_RDONLY));
      uint64_t note[3] = {};  // tables::Progress
      if (::read(file.get(), note, sizeof note) == sizeof note && note[0] != 0 &&
          note[1] == ~note[2])
        fingerprints_.insert(note[1]);
      ::unlink(path.c_str());
    }
  }
  void fail_culprits(tables::Batch* batch) {
    const std::lock_guard lock(mutex_);
    if (fingerprints_.empty()) return;
    const DurationNs age_ns = sys::mono_now() - since_;
    for (tables::Call& call : batch->calls)
      if (fingerprints_.erase(call.fingerprint) != 0 &&
          age_ns < (call.kind == tables::Call::Kind::query ? kQueryCrashNoteNs : kCrashNoteNs))
        call.failure = Bytes::copy("the node's process ended while this call was running");
    if (age_ns >= kCrashNoteNs) fingerprints_.clear();
  }

 private:
  const Mono since_ = sys::mono_now();
  std::mutex mutex_;
  std::set<uint64_t> fingerprints_;
};

class TableThreads::Service {
 public:
  Service(const Environment& environment, ServiceNum num, const std::string& type)
      : environment_(environment),
        num_(num),
        note_prefix_("running-" + to_string(num) + "-"),
        watcher_(environment,
                 {type, environment.options.isolated.timeout_ns, is_cancelled_,
                  [log = environment.log, type](const std::string& line) {
                    log(RAFTCS_LOG_INFO, type + " says: " + line);
                  }},
                 environment.options.data_dir + "/" + note_prefix_) {}

  // Returns false if it must be tried again.
  bool start_loader() {
    if (loader_) return true;
    try {
      loader_.emplace(
          "rcs-deploy", 0, false, [this](auto* jobs) { open_or_close(jobs); },
          [this] { return watch(); }, kWatchFileMs);
    } catch (const std::system_error& error) {
      const Status status(RAFTCS_ERR_RESOURCE_LIMIT, no_thread_text(error));
      environment_.report_later({num_, CodeLoaded{.code = nullptr, .status = status}});
      return false;
    }
    loader_->post({true});
    return true;
  }

  void post(RunTables&& run) {
    const tables::WorkerId worker = run.job.worker;
    const char* name = worker == tables::kCommandWorker ? "rcs-commands" : "rcs-queries";
    try {
      if (!drivers_.contains(worker)) drivers_.try_emplace(worker, name, driver_callbacks());
    } catch (const std::system_error& error) {
      const tables::BatchResult result{.loss = tables::BatchResult::Loss::no_start,
                                       .reason = no_thread_text(error)};
      environment_.report_later({num_, TablesRan{run.epoch, worker, result}});
      return;
    }
    drivers_.at(worker).post(std::move(run));
  }

  void probe(tables::WorkerId worker) {
    WorkerProbed found{.worker = worker};
    if (drivers_.contains(worker)) found.running_call = drivers_.at(worker).current_call();
    environment_.report_later({num_, found});
  }

  void close() {
    if (is_cancelled_->exchange(true)) return;
    if (loader_) loader_->post({false});
    for (auto& [worker, driver] : drivers_) driver.close();
  }
  bool is_closed() const {
    return (!loader_ || is_loader_closed_) &&
           std::all_of(drivers_.begin(), drivers_.end(),
                       [](const auto& each) { return each.second.is_closed(); });
  }

 private:
  WorkerDriver::Callbacks driver_callbacks() {
    return {[this](tables::Batch* batch) { crashes_.fail_culprits(batch); },
            [this](TablesRan&& ran) {
              if (!*is_cancelled_) environment_.report({num_, std::move(ran)});
            }};
  }
  void open_or_close(std::vector<char>* jobs) {
    for (const char opens : std::exchange(*jobs, {})) {
      if (opens == 0) return void(is_loader_closed_ = true);
      crashes_.read(environment_.fs, environment_.options.data_dir, note_prefix_);
      watch();
    }
  }
  bool watch() {
    if (*is_cancelled_) return false;
    if (std::optional<CodeLoaded> loaded = watcher_.poll(); loaded && !*is_cancelled_) {
      const bool has_loaded = loaded->code != nullptr;
      environment_.report({num_, std::move(*loaded)});
      if (has_loaded) watcher_.refresh_registry();  // a file that hangs would hold up this thread
    }
    return true;
  }

  const Environment& environment_;
  const ServiceNum num_;
  const std::string note_prefix_;
  const std::shared_ptr<std::atomic<bool>> is_cancelled_ = std::make_shared<std::atomic<bool>>();
  std::atomic<bool> is_loader_closed_{false};
  CodeWatcher watcher_;
  CrashNotes crashes_;
  // Last, so that the threads end first.
  std::optional<Worker<char>> loader_;
  std::map<tables::WorkerId, WorkerDriver> drivers_;
};

TableThreads::TableThreads(Environment environment) : environment_(std::move(environment)) {}
TableThreads::~TableThreads() { stop(); }

void TableThreads::post(TableJob&& job) {
  if (auto* run = std::get_if<RunTables>(&job.what)) {
    services_.at(job.service)->post(std::move(*run));
  } else if (const auto* open = std::get_if<OpenTables>(&job.what)) {
    services_[job.service] = std::make_unique<Service>(environment_, job.service, open->type);
    start_loaders();
  } else if (const auto* probe = std::get_if<ProbeWorker>(&job.what)) {
    services_.at(job.service)->probe(probe->worker);
  } else {
    closing_.push_back(std::move(services_.extract(job.service).mapped()));
    closing_.back()->close();
  }
}

void TableThreads::start_loaders() {
  retry_at_ = Mono::never();
  for (auto& [num, service] : services_)
    if (!service->start_loader()) retry_at_ = sys::mono_now() + kReloadFirstNs;
}

void TableThreads::sweep() {
  if (retry_at_ != Mono::never() && sys::mono_now() >= retry_at_) start_loaders();
  std::erase_if(closing_, [](const auto& service) { return service->is_closed(); });
}

void TableThreads::stop() {
  for (auto& [num, service] : services_) service->close();
  services_.clear();
  closing_.clear();
}

}  // namespace raftcs::server
