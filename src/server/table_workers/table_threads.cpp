// table_threads.cpp: see table_threads.hpp.
#include "server/table_workers/table_threads.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <set>
#include <system_error>

#include "server/lanes/worker.hpp"
#include "server/table_workers/code_watcher.hpp"
#include "server/table_workers/worker_driver.hpp"

namespace raftcs::server {
namespace {

constexpr int kWatchFileMs = 200;
constexpr DurationNs kLoaderRetryNs = 2 * kNsPerSecond;
// After this time no client is still resending a call from before the restart.
constexpr DurationNs kCrashNoteNs = 600 * kNsPerSecond, kQueryCrashNoteNs = 30 * kNsPerSecond;

std::string no_thread_text(const std::system_error& error) {
  return "cannot start a thread: " + error.code().message() +
         "; raise the node's limit of threads (TasksMax, pids.max or ulimit -u)";
}

}  // namespace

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
        watcher_(environment, num,
                 {type, environment.options.isolated.timeout_ns, is_cancelled_,
                  [log = environment.log, type](const std::string& line) {
                    log(RAFTCS_LOG_INFO, type + " says: " + line);
                  }},
                 environment.options.data_dir + "/" + note_prefix_, [this](CodeEvent&& event) {
                   if (!*is_cancelled_) environment_.report({num_, std::move(event)});
                 }) {}

  // Returns false if it must be tried again.
  bool start_loader() {
    if (loader_) return true;
    try {
      loader_.emplace(
          "rcs-deploy", 0, false, [this](auto* jobs) { run_loader_jobs(jobs); },
          [this] { return watch(); }, kWatchFileMs);
    } catch (const std::system_error& error) {
      const Status status(RAFTCS_ERR_RESOURCE_LIMIT, no_thread_text(error));
      environment_.report_later({num_, CodeLoaded{.code = nullptr, .status = status}});
      return false;
    }
    loader_->post({LoaderJob{LoaderJob::Kind::open}});
    return true;
  }

  void keep(KeepCode&& request) {
    if (loader_) return loader_->post({LoaderJob{LoaderJob::Kind::keep, std::move(request)}});
    const Status status(RAFTCS_ERR_NOT_FOUND, "no thread can look for a copy of the code");
    environment_.report_later({num_, CodeKept{request.token, status}});
  }
  void drop() {
    if (loader_) loader_->post({LoaderJob{LoaderJob::Kind::drop}});
    close();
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
    if (loader_) loader_->post({LoaderJob{LoaderJob::Kind::close}});
    for (auto& [worker, driver] : drivers_) driver.close();
  }
  bool is_closed() const {
    return (!loader_ || is_loader_closed_) &&
           std::all_of(drivers_.begin(), drivers_.end(),
                       [](const auto& each) { return each.second.is_closed(); });
  }

 private:
  struct LoaderJob {
    enum class Kind : uint8_t { open, keep, drop, close };
    Kind kind = Kind::open;
    KeepCode request{};
  };

  WorkerDriver::Callbacks driver_callbacks() {
    return {[this](tables::Batch* batch) { crashes_.fail_culprits(batch); },
            [this](TablesRan&& ran) {
              if (!*is_cancelled_) environment_.report({num_, std::move(ran)});
            }};
  }
  void run_loader_jobs(std::vector<LoaderJob>* jobs) {
    for (const LoaderJob& job : std::exchange(*jobs, {})) {
      switch (job.kind) {
        case LoaderJob::Kind::open:
          crashes_.read(environment_.fs, environment_.options.data_dir, note_prefix_);
          watcher_.open();
          watch();
          break;
        case LoaderJob::Kind::keep:
          if (job.request.code != nullptr || !*is_cancelled_) watcher_.keep(job.request);
          break;
        case LoaderJob::Kind::drop:
          watcher_.drop();
          break;
        case LoaderJob::Kind::close:
          is_loader_closed_ = true;
          break;
      }
    }
  }
  bool watch() {
    if (*is_cancelled_) return false;
    watcher_.poll();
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
  std::optional<Worker<LoaderJob>> loader_;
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
  } else if (auto* keep = std::get_if<KeepCode>(&job.what)) {
    services_.at(job.service)->keep(std::move(*keep));
  } else if (const auto* probe = std::get_if<ProbeWorker>(&job.what)) {
    services_.at(job.service)->probe(probe->worker);
  } else {
    closing_.push_back(std::move(services_.extract(job.service).mapped()));
    closing_.back()->drop();
  }
}

void TableThreads::start_loaders() {
  retry_at_ = Mono::never();
  for (auto& [num, service] : services_)
    if (!service->start_loader()) retry_at_ = sys::mono_now() + kLoaderRetryNs;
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
