// sim_table_workers.cpp: stands in for src/server/table_workers, in virtual time.
//
// A batch reads only its pinned tables. So it runs at once, and its result is reported when the
// time of its calls has passed.
#include <algorithm>

#include "sim/sim_world.hpp"

namespace raftcs::sim {

void SimTables::take_jobs(SimNode& n) {
  Host& host = hosts_[n.id];
  host.applied_at.try_emplace(host.applied_at.end(), n.told_applied, cluster_.now_);
  for (const server::TableJob& job : std::exchange(n.table_jobs, {})) {
    if (const auto* run = std::get_if<server::RunTables>(&job.what))
      run_batch(n, job.service, *run);
    else if (const auto* probe = std::get_if<server::ProbeWorker>(&job.what))
      probe_worker(n, job.service, probe->worker);
    else if (const auto* keep = std::get_if<server::KeepCode>(&job.what))
      keep_code(n, job.service, *keep);
    else if (std::holds_alternative<server::OpenTables>(job.what))
      load_code(n, job.service);
    else
      host.services.erase(job.service);
  }
}

void SimTables::run_batch(SimNode& n, ServiceNum service, const server::RunTables& run) {
  Worker& worker = hosts_[n.id].services.at(service).workers[run.job.worker];
  if (cluster_.now_ < worker.busy_until) return cluster_.fail("a table worker has two jobs");
  check_batch(n, service, run.job.batch);
  const size_t first_run = world_.runs.size();
  const server::TablesRan ran{
      .epoch = run.epoch, .worker = run.job.worker, .result = worker.slot.run(run.job)};
  for (size_t i = first_run; i < world_.runs.size(); ++i) {
    world_.runs[i].service = service;
    world_.runs[i].digest = run.job.code->digest;
    world_.runs[i].term = n.node->raft().term();
    if (run.job.batch.allowance.room_bytes < tables::kNoQuota / 2)
      world_.runs[i].quota_bytes = cluster_.p_.quota_bytes;
    oracle_.translate_imported(&world_.runs[i]);
    check_run(n, world_.runs[i]);
  }
  check_index_use(n, service, ran);
  worker.has_failed_start = ran.result.loss == tables::BatchResult::Loss::no_start;
  if (worker.has_failed_start) cluster_.hit("a table worker did not start");
  if (run.job.worker > tables::kFirstQueryWorker) cluster_.hit("a further query worker ran");
  worker.call_ends_ns = std::exchange(world_.call_ends_ns, {});
  worker.busy_since = cluster_.now_;
  worker.busy_until =
      cluster_.now_ + (worker.call_ends_ns.empty() ? kNsPerMs : worker.call_ends_ns.back());
  report_at(worker.busy_until, n, {service, ran});
}

void SimTables::probe_worker(SimNode& n, ServiceNum service, tables::WorkerId id) {
  const Worker& worker = hosts_[n.id].services.at(service).workers[id];
  const std::vector<DurationNs>& ends_ns = worker.call_ends_ns;
  const auto running = std::ranges::upper_bound(ends_ns, cluster_.now_ - worker.busy_since);
  server::WorkerProbed probed{.worker = id};
  if (running != ends_ns.end())
    probed.running_call = static_cast<size_t>(running - ends_ns.begin());
  report_at(cluster_.now_, n, {service, probed});
}

void SimTables::report_at(Mono when, SimNode& n, const server::TableDone& done) {
  cluster_.at(when, [this, &n, life = n.life, held = std::make_shared<server::TableDone>(done)] {
    cluster_.with_node(n, life, [this, &n, held] {
      n.node->table_done(std::move(*held), n.clock.local(cluster_.now_));
    });
  });
}

}  // namespace raftcs::sim
