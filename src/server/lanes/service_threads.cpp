// service_threads.cpp: see service_threads.hpp.
#include "server/lanes/service_threads.hpp"

#include <algorithm>
#include <system_error>

#include "sys/clock.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kQueriesTurnNs = 500 * kNsPerMs;  // then other jobs pass the waiting queries

template <class Job, class Run>
Status ensure_thread(std::unique_ptr<Worker<Job>>* thread, const char* name, const Run& run) {
  try {
    if (*thread == nullptr) *thread = std::make_unique<Worker<Job>>(name, 0, false, run);
  } catch (const std::system_error& error) {
    return {RAFTCS_ERR_RESOURCE_LIMIT,
            "cannot start a thread: " + error.code().message() +
                ". Raise the node's limit of threads (ulimit -u, TasksMax or pids.max)"};
  }
  return Status::ok();
}

}  // namespace

void ServiceThreads::prepare(ServiceNum service, Threads* threads) {
  const Options& options = env_.options;
  files::Bounds files;
  files.pages_in_memory = files.pages_for_views = options.files_memory_bytes / files::kPageBytes;
  files.shares_disk = true;
  threads->executor =
      std::make_unique<ServiceExecutor>(service, env_.plugins.registry().apart(), rsm::Limits{},
                                        options.lane_bounds, env_.fs, options.data_dir, files);
  threads->executor->set_clock(sys::mono_now);
  threads->executor->guard_with(std::make_shared<CrashGuard>(
      env_.plugins.registry().apart(), env_.fs, files_of(options.data_dir, service),
      [this](const std::string& type) {
        return std::ranges::none_of(env_.plugins.registry().list(), [&](const auto& file) {
          return file.isolated && std::ranges::contains(file.types, type);
        });
      }));
  // A worker that reports nothing for long counts as stalled.
  threads->executor->set_pace(
      [this, threads] { return env_.ends || sys::mono_now() >= threads->report_at; });
  threads->executor->supervise(
      [threads] { return threads->worker->has_jobs(); },
      [this, service](ServiceDone&& done) {
        env_.outbox.post([&](Handed& o) { o.services.emplace_back(service, std::move(done)); });
      });
  threads->queries = std::make_unique<QueryThreads>(
      options.query_workers_max,
      [this, service, threads](std::vector<ReadBeside>&& queries, const auto& is_over) {
        run_queries(service, *threads, std::move(queries), is_over);
      });
}

void ServiceThreads::post(ServiceNum service, ServiceJob&& job) {
  Threads& threads = services_[service];
  if (!threads.executor) prepare(service, &threads);
  threads.executor->expect(job);
  const Status started = ensure_thread(
      &threads.worker, "rcs-service",
      [this, service, &threads](std::vector<ServiceJob>* jobs) { run(service, threads, jobs); });
  if (!started.is_ok()) return refuse(service, threads, std::move(job), started);
  if (auto* checkpoint = std::get_if<TakeCheckpoint>(&job))
    checkpoint->refusal = ensure_thread(&threads.checkpoints, "rcs-checkpoint",
                                        [this](auto* jobs) { this->write(jobs); });
  std::vector<ServiceJob> one;
  one.push_back(std::move(job));
  threads.worker->post(std::move(one));
}

void ServiceThreads::refuse(ServiceNum service, Threads& threads, ServiceJob&& job,
                            const Status& why) {
  ServiceDone done;
  threads.report_at = Mono::never();
  threads.executor->refuse(std::move(job), why, &done);
  env_.outbox.post([&](Handed& o) { o.services.emplace_back(service, std::move(done)); });
}

// Its thread was started before the checkpoint was taken.
void ServiceThreads::post(WriteCheckpoint&& job) {
  Worker<WriteCheckpoint>& thread = *services_.at(job.service).checkpoints;
  thread.post({std::move(job)});
}

bool ServiceThreads::post_query(ServiceNum service, QueryItem& item) {
  const auto found = services_.find(service);
  if (found == services_.end() || found->second.is_dropped) return false;
  post(service, ApplyQueries{{std::move(item)}, true});
  return true;
}

void ServiceThreads::run(ServiceNum service, Threads& threads, std::vector<ServiceJob>* jobs) {
  const bool reloads = std::ranges::any_of(*jobs, [](const ServiceJob& job) {
    const auto* restore = std::get_if<RestoreInstance>(&job);
    return restore != nullptr && restore->reloads_plugin;
  });
  if (reloads) env_.plugins.look_again();
  if (std::exchange(threads.defers_queries, false))
    std::stable_partition(jobs->begin(), jobs->end(), [](const ServiceJob& job) {
      return !std::holds_alternative<ApplyQueries>(job);
    });
  for (DurationNs queries_ns = 0; !jobs->empty() && !env_.ends && !threads.defers_queries;) {
    ServiceDone done;
    const Mono begun = sys::mono_now();
    threads.report_at = begun + env_.report_ns;
    size_t waiting = 0;
    for (const ServiceJob& job : *jobs)
      if (const auto* queries = std::get_if<ApplyQueries>(&job)) waiting += queries->items.size();
    for (ServiceJob& job : *jobs)
      if (auto* queries = std::get_if<ApplyQueries>(&job))
        std::erase_if(queries->items,
                      [&](QueryItem& item) { return shed(threads, item, waiting, begun); });
    threads.executor->run(jobs, &done);
    done.took_ns = sys::mono_now() - begun;
    if (!done.queries.empty()) {
      queries_ns += done.took_ns;
      threads.queries_ran(done.took_ns);
    }
    threads.defers_queries = queries_ns >= kQueriesTurnNs && !jobs->empty();
    std::vector<ReadBeside> reads = std::exchange(done.reads_beside, {});
    env_.outbox.leave([&](Handed& o) { o.services.emplace_back(service, std::move(done)); });
    // The core must learn of a diverged reply before it gets query results from the state after it.
    if (!reads.empty()) threads.queries->post(std::move(reads));
    env_.hand_over(!jobs->empty() || threads.worker->has_jobs());
  }
  if (env_.ends) jobs->clear();  // otherwise the worker returns with the rest and with new jobs
  if (reloads) env_.plugins.record_code();  // the restore may have loaded another file
}

void ServiceThreads::write(std::vector<WriteCheckpoint>* jobs) {
  for (const WriteCheckpoint& job : std::exchange(*jobs, {})) {
    const Mono begun = sys::mono_now();
    CheckpointWritten written = job.run();
    written.took_ns = sys::mono_now() - begun;
    env_.outbox.post([&](Handed& o) { o.checkpoints.push_back(std::move(written)); });
  }
}

// Returns true if it has answered the query.
bool ServiceThreads::shed(const Threads& threads, QueryItem& item, size_t waiting, Mono now) {
  const Deadline deadline{item.since, item.deadline};
  const DurationNs run_ns = threads.query_run_ns;
  if (!deadline.is_too_late(now, run_ns)) return false;
  if (deadline.fits(now, static_cast<DurationNs>(waiting) * run_ns)) return false;
  env_.outbox.post(
      [&](Handed& o) { o.read_beside.push_back(QueryDone::too_late(std::move(item))); });
  return true;
}

void ServiceThreads::run_queries(ServiceNum service, Threads& threads,
                                 std::vector<ReadBeside>&& jobs, const std::atomic<bool>& is_over) {
  const DurationNs timeout_ns = env_.options.query_timeout_ns;
  const Mono begun = sys::mono_now(), until = begun + timeout_ns;
  const size_t waiting = jobs.size() + threads.queries->size();
  std::erase_if(jobs, [&](ReadBeside& job) { return shed(threads, job.item, waiting, begun); });
  if (jobs.empty()) return;
  const rsm::Patience patience{timeout_ns,
                               [&] { return env_.ends || is_over || sys::mono_now() >= until; },
                               [this] { env_.outbox.wake(); }};
  std::vector<const rsm::QueryBeside*> all;
  all.reserve(jobs.size());
  for (const ReadBeside& job : jobs) all.push_back(&job.run);
  rsm::QueryBeside::run_all(all, patience, [&](size_t i, std::optional<rsm::QueryResult>&& result) {
    if (!result) return threads.queries->again(std::move(jobs[i]));
    QueryItem& item = jobs[i].item;
    if (result->status.code() == RAFTCS_ERR_BUSY)
      return env_.outbox.post(
          [&](Handed& o) { o.read_again.emplace_back(service, std::move(item)); });
    // The query may have seen entries that began after it was accepted.
    QueryDone done{std::move(item), std::move(*result), threads.executor->begun()};
    env_.outbox.leave([&](Handed& o) { o.read_beside.push_back(std::move(done)); });
  });
  threads.queries_ran(sys::mono_now() - begun);
  env_.outbox.wake();
}

void ServiceThreads::dropped(ServiceNum service) {
  Threads& threads = services_.at(service);
  threads.is_dropped = true;
  threads.queries->end();
}

void ServiceThreads::sweep() {
  std::erase_if(services_, [](const auto& each) {
    return each.second.is_dropped && each.second.queries->is_idle();
  });
}

void ServiceThreads::stop() {
  for (auto& [service, threads] : services_) threads.executor->cancel();
  for (auto& [service, threads] : services_) {
    if (threads.worker) threads.worker->stop();
    threads.queries->stop();
    threads.checkpoints.reset();
  }
}

}  // namespace raftcs::server
