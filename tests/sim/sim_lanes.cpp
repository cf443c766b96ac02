// sim_lanes.cpp: the three lanes of a node, in virtual time.
//
// As in a real server a lane and the loop do not wait for each other: a lane works at one moment,
// its result is told later, in the order of its work, and meanwhile it takes what has come since.
// So a crash may find work that is done and that nobody has heard of.
#include <algorithm>

#include "raftcs.h"
#include "server/upkeep/apply_feed.hpp"
#include "sim/sim_world.hpp"
#include "sim/spare_machine.hpp"

namespace raftcs::sim {
namespace {

constexpr uint64_t kFrozenSlowness = 60;
constexpr DurationNs kQuietNs = 3 * kNsPerMs;

// What a result tells the node of its storage; not all do.
Status storage_told(const server::SnapshotDone& done) {
  return std::visit(
      [](const auto& d) {
        if constexpr (requires { d.storage; })
          return d.storage;
        else
          return Status::ok();
      },
      done);
}

}  // namespace

void Cluster::run_lanes(SimNode& n) {
  if (!n.log_busy && !n.log_jobs.empty()) run_log_lane(n);
  if (!n.apply_busy && !n.apply_jobs.empty()) run_apply_lane(n);
  if (!n.snapshot_busy && !n.snapshot_jobs.empty()) run_snapshot_lane(n);
  for (auto& [service, apart] : n.aparts) {
    if (!apart.busy && !apart.jobs.empty()) run_apart(n, service);
    for (const server::WriteCheckpoint& job : std::exchange(apart.checkpoints, {}))
      write_checkpoint(n, job);
  }
}

// How long a lane works, `mean` on a good disk; while there are faults it sometimes stands still.
DurationNs Cluster::lane_time(SimNode& n, DurationNs mean, const Stall& stall) {
  const uint64_t slowness = n.frozen == Frozen::slow_disk ? kFrozenSlowness : n.slowness;
  const DurationNs time = delay(mean * static_cast<DurationNs>(slowness));
  if (slowness > 1) n.slow_until = std::max(n.slow_until, now_ + time);
  if (faulty_ && slowness > 1) n.stalled_until = std::max(n.stalled_until, now_ + time);
  if (!faulty_ || !faults_.chance(stall.chance)) return time;
  const auto still = static_cast<DurationNs>(faults_.between(stall.least_ms, stall.most_ms));
  n.stalled_until = std::max(n.stalled_until, now_ + time + still * kNsPerMs);
  return time + still * kNsPerMs;
}

void Cluster::report(SimNode& n, Mono* told, std::function<void()> what) {
  DurationNs late = delay(p_.disk_mean_ns / 4);
  if (faulty_ && faults_.chance(0.003))
    late += static_cast<DurationNs>(faults_.between(20, 500)) * kNsPerMs;
  *told = std::max(*told, now_ + late);
  ++n.unreported;
  const uint64_t life = n.life;
  at(*told, [this, &n, life, what = std::move(what)] {
    with_node(n, life, [&n, what] {
      --n.unreported;
      what();
    });
  });
  if (faulty_ && p_.crashes && faults_.chance(0.0003))
    after(late / 2, [this, &n, life] {
      if (n.life == life) crash(n, false);
    });
  if (n.paused_until <= now_) run_lanes(n);
}

void Cluster::run_log_lane(SimNode& n) {
  if (n.broken) return;
  const uint64_t life = n.life;
  n.log_busy = true;
  const DurationNs time = lane_time(n, p_.disk_mean_ns, {0.002, 300, 300});
  after(time, [this, &n, life, time] {
    if (!n.up || n.life != life) return;
    const CheckScope scope(n.checks.get());
    std::vector<server::LogDone> done = n.log_lane->run(&n.log_jobs);
    if (n.disk.powered_off()) return crash(n, true);
    const raftcs_status_t end = done.empty() ? RAFTCS_OK : done.back().status.code();
    if (end == RAFTCS_OK && !done.empty() && done.back().write_seq != 0) done.back().took_ns = time;
    n.log_busy = end != RAFTCS_OK;
    if (end == RAFTCS_ERR_NO_SPACE)  // the lane waits before it tries again
      after(50 * kNsPerMs, [this, &n, life] { with_node(n, life, [&n] { n.log_busy = false; }); });
    else if (end != RAFTCS_OK)
      n.log_jobs.clear();  // nothing more reaches the disk (PS-02)
    report(n, &n.log_told, [this, &n, done = std::move(done)] { log_lane_done(n, done); });
    if (p_.quiet_work) quiet_moment(n, life);
  });
}

// What the lane does when nothing has come for a moment (server/lanes/worker.hpp).
void Cluster::quiet_moment(SimNode& n, uint64_t life) {
  after(kQuietNs, [this, &n, life] {
    if (!n.up || n.life != life || n.broken || n.log_busy || !n.log_jobs.empty()) return;
    const CheckScope scope(n.checks.get());
    const bool prepared = n.dir->prepare_ahead();
    if (n.disk.powered_off()) return crash(n, true);
    if (!prepared) return;
    hit("a log file was prepared in a quiet moment");
    quiet_moment(n, life);
  });
}

void Cluster::log_lane_done(SimNode& n, const std::vector<server::LogDone>& done) {
  for (const server::LogDone& d : done) {
    n.node->log_done(d, n.clock.local(now_));
    if (d.read && d.read->read.status.is_ok()) hit("entries were read from the disk");
    // A node that cannot read what it is to apply stays out of service until it is restarted.
    if (d.read && (p_.disk_errors || p_.live_rot) && !d.read->read.status.is_ok() &&
        server::ApplyFeed::is_own(d.read->asked)) {
      n.in_doubt = true;
      n.broken = n.broken || n.node->facts(n.clock.local(now_)).needs_restart;
      somebody_restarts(n);
    }
    if (d.status.is_ok()) continue;
    if (d.status.code() == RAFTCS_ERR_NO_SPACE) {
      hit("no space for a write");
      continue;
    }
    if (!p_.disk_errors) fail("node " + to_string(n.id) + ": " + d.status.text());
    hit("a write failed");
    storage_stopped(n);
  }
}

// From here on the node must be silent. Somebody restarts it after a while.
void Cluster::storage_stopped(SimNode& n) {
  if (n.broken) return;
  n.broken = true;
  somebody_restarts(n);
}

void Cluster::somebody_restarts(SimNode& n) {
  n.restart_only = faults_.chance(0.5);
  const uint64_t life = n.life;
  after(static_cast<DurationNs>(faults_.between(500, 4000)) * kNsPerMs, [this, &n, life] {
    if (n.up && n.life == life) crash(n, false);
  });
}

// A real apply thread is sometimes awake without a job. Entries are small here, so some of a
// follower's are treated as awaited.
bool Cluster::apply_in_loop(SimNode& n, bool is_awaited) {
  if (!n.up || n.apply_jobs.empty() || n.apply_busy || n.unreported_applies > 0) return false;
  if (faults_.chance(0.3)) return false;
  tables_.take_jobs(n);
  std::optional<server::ApplyDone> done = n.apply_in_loop(is_awaited || faults_.chance(0.5));
  if (!done) return false;
  hit("the event loop applied transactions");
  if (!done->halted.is_ok()) fail("node " + to_string(n.id) + " halted: " + done->halted.text());
  check_applied(n, *done);
  n.told_applied = done->applied;
  n.node->apply_done(std::move(*done), n.clock.local(now_));
  return true;
}

void Cluster::run_apply_lane(SimNode& n) {
  const uint64_t life = n.life;
  n.apply_busy = true;
  after(lane_time(n, p_.disk_mean_ns / 4 + 1000, {0.0003, 1000, 5000}), [this, &n, life] {
    if (!n.up || n.life != life) return;
    const CheckScope scope(n.checks.get());
    auto done = std::make_shared<server::ApplyDone>();
    n.apply_lane->run(&n.apply_jobs, done.get());
    if (n.disk.powered_off()) return crash(n, true);  // in a write of the watch
    if (plugin_ != nullptr) check_plugin(n, *done);
    // A snapshot that could not be read is tried again.
    if (done->restored) n.in_doubt = false;
    if (!done->halted.is_ok() && !plugin_failed(n, done->halted) &&
        !waits_for_plugin(n, done->halted)) {
      if (p_.live_rot && done->halted.code() == RAFTCS_ERR_CORRUPT) {
        hit("a snapshot rotted before it was restored");
        somebody_restarts(n);
      } else if (!p_.disk_errors) {
        return fail("node " + to_string(n.id) + " halted: " + done->halted.text());
      }
      hit("a state machine stood still");
    }
    no_snapshot(n, done->snapshot_failed);
    if (!n.apply_jobs.empty() && !done->is_blocked()) hit("results were handed over in parts");
    if (done->has_dropped_tables) hit("tables were dropped for a snapshot");
    check_applied(n, *done);
    if (done->restored) hit("a state was restored");
    if (!n.unused_fetches.empty())
      for (const auto& base : n.apply_lane->machine().bases()) n.unused_fetches.erase(base);
    n.apply_busy = false;
    ++n.unreported_applies;
    report(n, &n.apply_told, [this, &n, done] {
      --n.unreported_applies;
      n.told_applied = done->applied;
      n.node->apply_done(std::move(*done), n.clock.local(now_));
    });
  });
}

// Some calls take long, or cannot be made for a while: nobody else is to notice. Who creates a
// service waits for its type (on the lane of service 0), at most for plugins.timeout_ms.
void Cluster::run_apart(SimNode& n, ServiceNum service) {
  const uint64_t life = n.life;
  n.aparts[service].busy = true;
  DurationNs time = delay(p_.disk_mean_ns / 4 + 1000);
  if (p_.replicas) {
    time += replica_hang(0.002);
    n.aparts[service].slow_until = now_ + time;
  } else if (faulty_ && faults_.chance(0.01)) {
    time += static_cast<DurationNs>(faults_.between(100, service ? 15'000 : 5'000)) * kNsPerMs;
    hit("a service apart was slow");
    n.aparts[service].slow_until = now_ + time;
    refuse_later(service, time);
  }
  after(time, [this, &n, life, service] {
    const auto there = n.aparts.find(service);
    if (!n.up || n.life != life || there == n.aparts.end() || !there->second.lane) return;
    const CheckScope scope(n.checks.get());
    SimNode::Apart& apart = there->second;
    auto done = std::make_shared<server::ServiceDone>();
    if (faulty_ && !p_.replicas && faults_.chance(0.01)) {
      apart.fails_until = now_ + static_cast<DurationNs>(faults_.between(1, 40'000)) * kNsPerMs;
      refuse_later(service, apart.fails_until - now_);
    }
    for (const server::ServiceJob& job : apart.jobs)
      if (const auto* files = std::get_if<server::ApplyFiles>(&job); files && files->begins)
        n.unused_fetches.emplace(service, Index(files->begins->index));
    spares_fail_ = faulty_ && now_ < apart.fails_until;
    if (p_.direct_reads)
      engine_record_.during_command = [&] { direct_reads_.read_during_command(n, service); };
    with_replica_fault(0.03, [&] { apart.lane->run(&apart.jobs, done.get()); });
    engine_record_.during_command = nullptr;
    spares_fail_ = false;
    check_engines(n);
    if (p_.engines && n.disk.powered_off()) return crash(n, true);
    if (done->failure) hit("a service apart failed");
    if (done->files_lost != files::Lost::no) hit("state files were lost");
    if (!done->files_taken.empty()) hit("state files came from another member");
    for (server::ReadBeside& read : done->reads_beside) run_beside(n, service, std::move(read));
    done->reads_beside.clear();
    after(0, [this, &n, life, service] {
      const auto it = n.aparts.find(service);
      if (!n.up || n.life != life || it == n.aparts.end()) return;
      it->second.busy = false;
      if (n.paused_until <= now_) run_lanes(n);
    });
    report(n, &apart.told, [this, &n, service, done] {
      n.node->service_done(service, std::move(*done), n.clock.local(now_));
    });
  });
}

void Cluster::write_checkpoint(SimNode& n, const server::WriteCheckpoint& job) {
  const DurationNs time = lane_time(n, p_.disk_mean_ns * 2, {0.002, 300, 300});
  after(time + replica_hang(0.03), [this, &n, life = n.life, job] {
    if (!n.up || n.life != life) return;
    const CheckScope scope(n.checks.get());
    auto done = std::make_shared<server::CheckpointWritten>();
    with_replica_fault(0.1, [&] { *done = job.run(); });
    check_engines(n);
    if (n.disk.powered_off()) return crash(n, true);
    report(n, &n.snapshot_told,
           [this, &n, done] { n.node->checkpoint_done(std::move(*done), n.clock.local(now_)); });
  });
}

// Other calls come before it, and some queries must be calls themselves.
void Cluster::run_beside(SimNode& n, ServiceNum service, server::ReadBeside&& read) {
  const auto job = std::make_shared<server::ReadBeside>(std::move(read));
  after(delay(p_.disk_mean_ns), [this, &n, life = n.life, service, job] {
    const auto apart = n.aparts.find(service);
    if (!n.up || n.life != life || apart == n.aparts.end() || !apart->second.lane) return;
    const CheckScope scope(n.checks.get());
    const bool is_over = faulty_ && faults_.chance(0.01);
    std::vector<server::QueryDone> done(1);
    const rsm::Patience patience{0, [is_over] { return is_over; }};
    with_replica_fault(0.02, [&] { done[0].result = job->run(patience); });
    check_engines(n);
    done[0].item = std::move(job->item);
    done[0].applied = apart->second.lane->begun();
    if (done[0].result.status.code() != RAFTCS_ERR_BUSY) {
      hit("a query ran beside commands");
      return with_node(n, life, [this, &n, done]() mutable {
        n.node->read_beside(std::move(done), n.clock.local(now_));
      });
    }
    hit("a query beside commands became a call");
    server::ApplyQueries again;
    again.as_calls = true;
    again.items.push_back(std::move(done[0].item));
    apart->second.jobs.emplace_back(std::move(again));
    run_lanes(n);
  });
}

void Cluster::run_snapshot_lane(SimNode& n) {
  const uint64_t life = n.life;
  n.snapshot_busy = true;
  const bool delays_applying =
      p_.has_costly_snapshots() &&
      std::holds_alternative<server::SnapshotWrite>(n.snapshot_jobs.front());
  const Stall stall = delays_applying ? Stall{0.2, 50, 300} : Stall{0.002, 300, 300};
  after(lane_time(n, p_.disk_mean_ns * 2, stall), [this, &n, life] {
    if (!n.up || n.life != life) return;
    const CheckScope scope(n.checks.get());
    server::SnapshotJob job = std::move(n.snapshot_jobs.front());
    n.snapshot_jobs.pop_front();
    auto done =
        std::make_shared<server::SnapshotDone>(n.snapshot_lane->run(job, [] { return false; }));
    if (n.disk.powered_off()) return crash(n, true);
    note_chunk(n, *done);
    if (const auto* chunk = std::get_if<server::SnapshotChunkWritten>(done.get()))
      if (!chunk->lacks.empty()) hit("a snapshot waited for state files");
    if (const auto* written = std::get_if<server::SnapshotWritten>(done.get()))
      no_snapshot(n, written->status);
    // A snapshot that references a dropped service's files must be replaced before a member can
    // install it. After a full disk the node delays that, so as not to fill the disk again at once.
    if (const auto* read = std::get_if<server::FilesWereRead>(done.get()))
      if (read->status.code() == RAFTCS_ERR_NOT_FOUND && now_ < n.disk_retry_until)
        awake_at_ = std::max(awake_at_, now_);
    n.snapshot_busy = false;
    report(n, &n.snapshot_told, [this, &n, done] {
      if (!storage_told(*done).is_ok()) {
        hit("storage stopped in a snapshot");
        storage_stopped(n);
      }
      n.node->snapshot_done(std::move(*done), n.clock.local(now_));
    });
  });
}

}  // namespace raftcs::sim
