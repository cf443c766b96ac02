// code_loaders.cpp: see code_loaders.hpp.
#include "server/table_workers/code_loaders.hpp"

#include <filesystem>
#include <system_error>

namespace raftcs::server {
namespace {

constexpr int kWatchFileMs = 200;
constexpr int kSettleMs = 3000;  // longer than a CodeWatcher takes to list the other files again

}  // namespace

// Awake after a job, until it has settled. Its functions run on the shared thread, except the
// private ones while it has a thread.
class CodeLoaders::Loader {
 public:
  explicit Loader(std::shared_ptr<CodeWatcher> watcher) : watcher_(std::move(watcher)) {}

  void post(Job job) {
    ++posted_;
    std::vector<Job> jobs{std::move(job)};
    if (Worker<Job>* thread = start_thread())
      thread->post(std::move(jobs));
    else
      run(&jobs);
  }

  // Returns false once it can be destroyed.
  bool step(bool has_directory_changed) {
    watcher_->answer_check();
    if (has_directory_changed && !watcher_->is_cancelled()) post(nullptr);
    if (settled_after_ == posted_) {
      thread_.reset();
      return !watcher_->is_cancelled();
    }
    if (start_thread() == nullptr) poll();
    return true;
  }

 private:
  Worker<Job>* start_thread() {
    try {
      if (thread_ == nullptr)
        thread_ = std::make_unique<Worker<Job>>(
            "rcs-load", 0, false, [this](std::vector<Job>* jobs) { run(jobs); },
            [this] { return poll(); }, kWatchFileMs);
    } catch (const std::system_error&) {
      return nullptr;
    }
    return thread_.get();
  }

  void run(std::vector<Job>* jobs) {
    for (const Job& job : std::exchange(*jobs, {})) {
      if (job) job(*watcher_);
      ++done_;
    }
    awake_until_ = sys::mono_in_ms(kSettleMs);
    poll();
  }

  // A file counts as completely written when two polls agree, so they must keep their distance.
  // Returns false if it has settled.
  bool poll() {
    if (!watcher_->is_cancelled()) {
      const Mono now = sys::mono_now();
      if (now < poll_at_ || done_ == 0) return true;
      watcher_->poll();
      poll_at_ = sys::mono_in_ms(kWatchFileMs);
      if (now < awake_until_ || !watcher_->is_settled()) return true;
    }
    settled_after_ = done_;
    return false;
  }

  const std::shared_ptr<CodeWatcher> watcher_;
  uint64_t posted_ = 0, done_ = 0;          // jobs
  std::atomic<uint64_t> settled_after_{0};  // so many of them
  Mono poll_at_, awake_until_;
  std::unique_ptr<Worker<Job>> thread_;  // last, so that it ends first
};

CodeLoaders::CodeLoaders(const TableEnvironment& environment)
    : environment_(environment),
      thread_(
          "rcs-deploy", 0, false, [this](std::vector<Request>* requests) { dispatch(requests); },
          [this] { return watch(); }, kWatchFileMs) {}

CodeLoaders::~CodeLoaders() { stop(); }

void CodeLoaders::post(std::shared_ptr<CodeWatcher> watcher, Job job) {
  thread_.post({Request(std::move(watcher), std::move(job))});
}

void CodeLoaders::stop() {
  thread_.stop();
  loaders_.clear();
}

void CodeLoaders::dispatch(std::vector<Request>* requests) {
  for (auto& [watcher, job] : std::exchange(*requests, {})) {
    std::unique_ptr<Loader>& loader = loaders_[watcher.get()];
    if (loader == nullptr) loader = std::make_unique<Loader>(watcher);
    loader->post(std::move(job));
  }
  if (sys::mono_now() >= watch_at_) watch();  // a busy thread has no idle moment
}

bool CodeLoaders::watch() {
  if (loaders_.empty()) return false;
  const bool has_changed = has_directory_changed();
  std::erase_if(loaders_,
                [has_changed](const auto& each) { return !each.second->step(has_changed); });
  watch_at_ = sys::mono_in_ms(kWatchFileMs);
  return true;
}

// A directory that cannot be listed may have changed.
bool CodeLoaders::has_directory_changed() {
  if (environment_.options.plugins_dir.empty()) return false;
  Directory found;
  std::error_code error;
  for (std::filesystem::directory_iterator at(environment_.options.plugins_dir, error);
       !error && at != end(at); at.increment(error)) {
    const std::string name = at->path().filename();
    const bool is_plugin = name.ends_with(".so") || name.ends_with(".run");
    found.files[name] = is_plugin ? stamp_of(at->path()) : std::nullopt;
  }
  for (const auto& list : {environment_.plugins.list(), environment_.list_new_plugins()})
    for (const PluginFile& plugin : list) found.offers.emplace_back(plugin.file, plugin.types);
  std::swap(directory_, found);
  return error || directory_ != found;
}

}  // namespace raftcs::server
