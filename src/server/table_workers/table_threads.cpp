// table_threads.cpp: see table_threads.hpp.
#include "server/table_workers/table_threads.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <set>

namespace raftcs::server {
namespace {

// After this time no client is still resending a call from before the restart.
constexpr DurationNs kCrashNoteNs = 600 * kNsPerSecond, kQueryCrashNoteNs = 30 * kNsPerSecond;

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
  Service(TableThreads& owner, ServiceNum num, const std::string& type) : owner_(owner), num_(num) {
    const TableEnvironment& environment = owner.environment_;
    const std::string note_prefix = "running-" + to_string(num) + "-";
    const auto log_output = [log = environment.log, type](const std::string& line) {
      log(RAFTCS_LOG_INFO, type + " says: " + line);
    };
    // The watcher may outlive this object.
    const auto report = [&environment, num, is_cancelled = is_cancelled_](CodeEvent&& event) {
      if (!*is_cancelled) environment.report({num, std::move(event)});
    };
    const auto report_late_error = [&environment, num, is_cancelled = is_cancelled_] {
      if (!*is_cancelled) environment.report_later({num, LateError{}});
    };
    const auto report_loss = [&environment, num, is_cancelled = is_cancelled_](WorkerLost&& lost) {
      if (*is_cancelled) return;
      TableDone done;
      done.service = num;
      done.what.emplace<WorkerLost>(std::move(lost));
      environment.report_later(std::move(done));
    };
    const WorkerSetup setup{.type = type,
                            .start_timeout_ns = environment.options.isolated.timeout_ns,
                            .is_cancelled = is_cancelled_,
                            .log_output = log_output,
                            .watcher = owner.children_,
                            .report_late_error = report_late_error,
                            .service = num,
                            .registry = owner.registry_,
                            .report_loss = report_loss,
                            .waits_for_debugger = environment.options.waits_for_debugger};
    watcher_ = std::make_shared<CodeWatcher>(
        environment, num, setup, environment.options.data_dir + "/" + note_prefix, report);
    owner_.loaders_.post(watcher_,
                         [&environment, note_prefix, crashes = crashes_](CodeWatcher& watcher) {
                           crashes->read(environment.fs, environment.options.data_dir, note_prefix);
                           watcher.open();
                         });
  }

  void keep(KeepCode&& wanted) {
    owner_.loaders_.post(watcher_, [request = std::move(wanted)](CodeWatcher& watcher) {
      if (request.code != nullptr || !watcher.is_cancelled()) watcher.keep(request);
    });
  }
  void check(const CheckCode& wanted) { watcher_->request_check(wanted.check); }
  void drop() {
    close();
    owner_.loaders_.post(watcher_, &CodeWatcher::drop);
  }

  void post(RunTables&& run) {
    crashes_->fail_culprits(&run.job.batch);
    WorkerDriver& driver = driver_of(run.job.worker);
    owner_.batches_.post(num_, driver, std::move(run));
  }

  void probe(tables::WorkerId worker) {
    const WorkerProbed found{.worker = worker,
                             .running_call = owner_.batches_.current_call(driver_of(worker))};
    owner_.environment_.report_later({num_, found});
  }

  void close() {
    *is_cancelled_ = true;
    for (auto& [worker, driver] : drivers_) owner_.batches_.close(driver);
  }
  bool is_closed() const {
    return std::ranges::all_of(drivers_, [](const auto& each) { return each.second.is_closed(); });
  }

 private:
  WorkerDriver& driver_of(tables::WorkerId worker) {
    const char* name = worker == tables::kCommandWorker ? "rcs-commands" : "rcs-queries";
    const auto report = [this](TablesRan&& ran) {
      if (*is_cancelled_) return;
      // A file that the code imports may have changed.
      if (ran.result.loss == tables::BatchResult::Loss::no_start) owner_.loaders_.post(watcher_);
      owner_.environment_.report({num_, std::move(ran)});
    };
    const auto reserve = [this](std::function<void()> work) {
      owner_.reserve_.post({std::move(work)});
    };
    return drivers_.try_emplace(worker, name, report, reserve).first->second;
  }

  TableThreads& owner_;
  const ServiceNum num_;
  const std::shared_ptr<std::atomic<bool>> is_cancelled_ = std::make_shared<std::atomic<bool>>();
  const std::shared_ptr<CrashNotes> crashes_ = std::make_shared<CrashNotes>();
  std::shared_ptr<CodeWatcher> watcher_;
  std::map<tables::WorkerId, WorkerDriver> drivers_;  // last, so that the threads end first
};

TableThreads::TableThreads(TableEnvironment environment)
    : environment_(std::move(environment)), reserve_("rcs-reserve", 0, false, [](auto* jobs) {
        for (const auto& work : std::exchange(*jobs, {})) work();
      }) {}

// NOLINTNEXTLINE(bugprone-exception-escape): shared_from_this() finds the owner alive.
TableThreads::~TableThreads() { stop(); }

void TableThreads::post(TableJob&& job) {
  if (auto* run = std::get_if<RunTables>(&job.what)) {
    services_.at(job.service)->post(std::move(*run));
  } else if (const auto* open = std::get_if<OpenTables>(&job.what)) {
    services_[job.service] = std::make_unique<Service>(*this, job.service, open->type);
  } else if (auto* keep = std::get_if<KeepCode>(&job.what)) {
    services_.at(job.service)->keep(std::move(*keep));
  } else if (const auto* check = std::get_if<CheckCode>(&job.what)) {
    services_.at(job.service)->check(*check);
  } else if (const auto* probe = std::get_if<ProbeWorker>(&job.what)) {
    services_.at(job.service)->probe(probe->worker);
  } else {
    closing_.push_back(std::move(services_.extract(job.service).mapped()));
    closing_.back()->drop();
  }
}

void TableThreads::sweep() {
  std::erase_if(closing_, [](const auto& service) { return service->is_closed(); });
}

void TableThreads::stop() {
  for (auto& [num, service] : services_) service->close();
  services_.clear();
  closing_.clear();
  reserve_.stop();
  loaders_.stop();
}

}  // namespace raftcs::server
