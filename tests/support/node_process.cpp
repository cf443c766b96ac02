// node_process.cpp: see node_process.hpp.
#include "support/node_process.hpp"

#include <iterator>
#include <utility>

#include "server/core/library_record.hpp"
#include "storage/shared_mark.hpp"
#include "storage/stale_feeds_mark.hpp"
#include "sys/gated_file_system.hpp"

namespace raftcs::test {
namespace {

template <class Jobs>
void move_to(Jobs* waiting, std::vector<typename Jobs::value_type>& jobs) {
  std::move(jobs.begin(), jobs.end(), std::back_inserter(*waiting));
}

}  // namespace

void NodeProcess::begin() {
  checks = std::make_shared<CheckSink>();
  files = sys::gate_writes({&disk, [](const sys::FileSystem*) {}}, checks);
}

void NodeProcess::begin_lanes(std::unique_ptr<sim::LedgerTypes> with, const rsm::Limits& limits) {
  limits_ = limits;
  types = std::move(with);
  types->install(plugin);
  types->load();
  log_lane = std::make_unique<server::LogLane>(*dir, options.lane_bounds);
  watch = std::make_unique<server::ApplyWatch>(*types, *files, options.data_dir,
                                               options.storage_bounds.history_entries);
  apply_lane = std::make_unique<server::ApplyLane>(*dir, *watch, limits_, options.lane_bounds);
  snapshot_lane = std::make_unique<server::SnapshotLane>(*dir, *files, options.data_dir);
}

void NodeProcess::begin_node(raft::BootImage image, server::NodeEnvironment environment, Mono now) {
  environment.random = random.get();
  if (environment.calls == nullptr) environment.calls = watch.get();
  if (dir->healing() != nullptr) environment.healing = *dir->healing();
  if (const auto is_marked = storage::has_stale_feeds(disk, options.data_dir))
    environment.has_stale_feeds = *is_marked;
  if (const auto is_shared = storage::is_shared(disk, options.data_dir))
    environment.has_had_peers = *is_shared;
  if (const auto divergence = storage::read_divergence(disk, options.data_dir))
    environment.divergence = *divergence;
  if (auto known = server::read_known_libraries(disk, options.data_dir))
    options.known_libraries = std::move(*known);
  node =
      std::make_unique<server::Node>(options, dir->identity(), std::move(image), environment, now);
}

void NodeProcess::take_jobs(server::NodeEffects* effects) {
  move_to(&log_jobs, effects->log);
  move_to(&apply_jobs, effects->apply);
  move_to(&snapshot_jobs, effects->snapshot);
  move_to(&table_jobs, effects->tables);
  for (auto& [service, job] : effects->apart) {
    Apart& apart = aparts[service];
    if (!apart.lane)
      apart.lane = std::make_unique<server::ServiceExecutor>(
          service, *types, limits_, options.lane_bounds, *files, options.data_dir);
    apart.lane->expect(job);
    apart.jobs.push_back(std::move(job));
  }
  for (server::WriteCheckpoint& job : effects->checkpoints)
    aparts[job.service].checkpoints.push_back(std::move(job));
}

std::optional<server::ApplyDone> NodeProcess::apply_in_loop(bool is_awaited) {
  return apply_lane->run_in_loop(&apply_jobs, is_awaited,
                                 [this](ServiceNum service) { node->unpin_tables(service); });
}

void NodeProcess::end() {
  node.reset();
  snapshot_lane.reset();
  aparts.clear();
  apply_lane.reset();
  watch.reset();
  log_lane.reset();
  types.reset();
  dir.reset();
  log_jobs.clear();
  apply_jobs.clear();
  snapshot_jobs.clear();
  table_jobs.clear();
}

}  // namespace raftcs::test
