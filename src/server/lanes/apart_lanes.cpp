// apart_lanes.cpp: see apart_lanes.hpp.
#include "server/lanes/apart_lanes.hpp"

#include "sys/clock.hpp"

namespace raftcs::server {

void ApartLanes::begin(ServiceNum service, Apart* apart) {
  const Options& options = around_.options;
  files::Bounds files;
  files.pages_in_memory = files.pages_for_views = options.files_memory_bytes / files::kPageBytes;
  files.shares_disk = true;
  apart->lane = std::make_unique<ApplyLane>(around_.dir, around_.plugins.registry().apart(),
                                            rsm::Limits{}, options.lane_bounds, service, around_.fs,
                                            options.data_dir, files);
  // Long work is told of in parts: a lane that says nothing is taken for one that hangs.
  apart->lane->set_pace([this, apart] { return around_.ends || sys::mono_now() >= apart->tell_at; },
                        [this] { return around_.ends.load(); });
  apart->queries = std::make_unique<QueryThreads>(
      options.lane_bounds.query_threads,
      [this, service, apart](std::vector<ReadBeside>&& queries, const auto& is_over) {
        run_queries(service, *apart, std::move(queries), is_over);
      });
  apart->worker = std::make_unique<Worker<ApplyJob>>(
      "rcs-service", around_.retry_ms, false,
      [this, service, apart](std::vector<ApplyJob>* todo) { run(service, *apart, todo); });
}

void ApartLanes::post(std::vector<NodeEffects::ApartJob>&& jobs) {
  for (auto& [service, job] : jobs) {
    Apart& apart = aparts_[service];
    if (!apart.lane) begin(service, &apart);
    std::vector<ApplyJob> one;
    one.push_back(std::move(job));
    apart.worker->post(std::move(one));
  }
}

bool ApartLanes::post_query(ServiceNum service, QueryItem& item) {
  const auto apart = aparts_.find(service);
  if (apart == aparts_.end() || apart->second.is_over) return false;
  ApplyQueries job;
  job.as_calls = true;
  job.items.push_back(std::move(item));
  std::vector<ApplyJob> one;
  one.emplace_back(std::move(job));
  apart->second.worker->post(std::move(one));
  return true;
}

void ApartLanes::run(ServiceNum service, Apart& apart, std::vector<ApplyJob>* jobs) {
  for (bool halted = false; !jobs->empty() && !halted && !around_.ends;) {
    ApplyDone done;
    const Mono begun = sys::mono_now();
    apart.tell_at = begun + around_.tell_ns;
    apart.lane->run(jobs, &done);
    done.took_ns = sys::mono_now() - begun;
    std::vector<ReadBeside> reads = std::exchange(done.reads_beside, {});
    halted = !done.halted.is_ok();
    if (halted) around_.plugins.look_again();
    around_.outbox.leave([&](Handed& o) { o.apart.emplace_back(service, std::move(done)); });
    // Only now: the core must know of a wrong answer before it has results of the state behind it.
    if (!reads.empty()) apart.queries->post(std::move(reads));
    around_.hand_over(!jobs->empty() || apart.worker->has_jobs());
  }
}

// What it may have seen is told by the last entry that was begun, and not by the one when it was
// accepted: who compares must not be told too little.
void ApartLanes::run_queries(ServiceNum service, const Apart& apart, std::vector<ReadBeside>&& jobs,
                             const std::atomic<bool>& is_over) {
  const DurationNs timeout_ns = around_.options.query_timeout_ns;
  const Mono until = sys::mono_now() + timeout_ns;
  const rsm::Patience patience{timeout_ns,
                               [&] { return around_.ends || is_over || sys::mono_now() >= until; },
                               [this] { around_.outbox.wake(); }};
  std::vector<const rsm::QueryBeside*> all;
  all.reserve(jobs.size());
  for (const ReadBeside& job : jobs) all.push_back(&job.run);
  rsm::QueryBeside::run_all(all, patience, [&](size_t i, std::optional<rsm::QueryResult>&& result) {
    if (!result) return apart.queries->again(std::move(jobs[i]));
    QueryItem& item = jobs[i].item;
    if (result->status.code() == RAFTCS_ERR_BUSY)
      return around_.outbox.post(
          [&](Handed& o) { o.read_again.emplace_back(service, std::move(item)); });
    QueryDone done{std::move(item), std::move(*result), apart.lane->begun()};
    around_.outbox.leave([&](Handed& o) { o.read_beside.push_back(std::move(done)); });
  });
  around_.outbox.wake();
}

void ApartLanes::end(ServiceNum service) {
  if (const auto apart = aparts_.find(service); apart != aparts_.end()) apart->second.ended = true;
}

void ApartLanes::told(ServiceNum service, bool is_last) {
  const auto found = aparts_.find(service);
  if (found == aparts_.end()) return;
  Apart& apart = found->second;
  apart.is_over = apart.is_over || (is_last && apart.ended);
  if (apart.is_over) apart.queries->end();
}

void ApartLanes::sweep() {
  std::erase_if(aparts_, [](const auto& each) {
    return each.second.is_over && each.second.queries->is_idle();
  });
}

void ApartLanes::stop() {
  for (auto& [service, apart] : aparts_) {
    apart.worker->stop();
    apart.queries->stop();
  }
}

}  // namespace raftcs::server
