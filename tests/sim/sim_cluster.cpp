// sim_cluster.cpp: processes and the event loop.
//
// Lanes are in sim_lanes.cpp; what must hold is in oracles*.cpp.
#include "sim/sim_cluster.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "raftcs.h"
#include "sim/sim_world.hpp"
#include "sim/spare_machine.hpp"

namespace raftcs::sim {

void Cluster::make_nodes() {
  std::vector<server::ClusterMember> members;
  for (uint64_t i = 1; i <= p_.nodes; ++i)
    members.push_back({NodeId(i), peer_address_of(i), address_of(i), i == p_.witness});
  for (uint64_t i = 1; i <= p_.nodes; ++i) {
    auto n = std::make_unique<SimNode>();
    n->id = NodeId(i);
    n->options.id = n->id;
    n->options.data_dir = "/data";
    n->options.cluster = members;
    n->options.client_advertise = address_of(i);
    n->options.peer_advertise = members[i - 1].peer_address;
    n->options.segment_bytes = p_.segment_bytes;
    // With one, a full disk is known before it has no room for a write.
    n->options.disk_reserve_bytes = p_.disk_reserve;
    n->options.snapshot_entries = p_.snapshot_entries;
    n->options.trailing_entries = p_.trailing_entries;
    if (p_.absent_bytes != 0) n->options.absent_bytes = p_.absent_bytes;
    n->options.election_timeout_ns = p_.election_ms * kNsPerMs;
    n->options.heartbeat_ns = n->options.election_timeout_ns / 10;
    n->options.spare_interval_ns = p_.spare_ms * kNsPerMs;
    n->options.bounds = p_.bounds;
    n->options.lane_bounds = p_.lane_bounds;
    n->options.storage_bounds = p_.storage_bounds;
    n->options.bounds.inflight_appends_max = p_.appends_max;
    n->options.bounds.snapshot_chunk_bytes = p_.chunk_bytes;
    n->options.batch_bytes_max = p_.batch_bytes;
    n->options.batch_commands_max = p_.batch_commands;
    n->options.append_bytes_max = p_.append_bytes;
    n->options.bounds.append_entries_max = p_.append_entries;
    n->options.requests_per_session_max = p_.requests_max;
    if (p_.payload_max > 0 && (i % 2 == 1 || !p_.uneven_limits))
      n->options.payload_bytes_max = p_.payload_max;
    if (p_.inflight_bytes > 0)
      n->options.inflight_bytes_max = n->options.uncommitted_bytes_max = p_.inflight_bytes;
    if (p_.tables > 0 && static_cast<Pressure>(p_.pressure) == Pressure::arguments)
      n->options.inflight_bytes_max = kTinyInflightBytes;
    if (p_.tables > 0 && p_.tiny_limits) {
      n->options.bounds.quota_headroom_bytes_min = 0;
      n->options.bounds.pending_hooks_max = 1 + p_.seed % 2;
    }
    n->options.bounds.index_step_rows = 1 + p_.seed % 3;
    if (p_.snapshot_log_bytes > 0) n->options.snapshot_log_bytes = p_.snapshot_log_bytes;
    n->options.auto_services = true;
    n->options.lane_bounds.result_bytes = p_.result_bytes;
    n->options.lane_bounds.long_read_kept_bytes = 0;  // or no snapshot here would save a row
    n->options.scrub_bytes_per_second = p_.live_rot || p_.scrubbing ? 16 << 20 : 0;
    n->options.scrub_period_ns = (p_.scrubbing ? 2'000 : 300) * kNsPerMs;
    n->options.session_timeout_ms_min = 100;
    n->random = std::make_unique<SeededRandom>(p_.seed * 1000 + i);
    if (p_.skewed_clocks)
      n->clock.rate = 0.9 + 0.2 * static_cast<double>(rng_.below(1000)) / 1000.0;
    n->clock.offset_ns = static_cast<int64_t>(rng_.below(1'000'000'000'000));
    nodes_.push_back(std::move(n));
  }
  if (p_.leases) limit_clock_rates();
  for (auto& n : nodes_) start(*n);
  if (p_.churn) make_spares();
}

void Cluster::start(SimNode& n) {
  n.disk.clear_faults();
  n.disk.set_capacity(std::nullopt);
  n.spoiled = false;
  cut_power_before_syncs(n);
  if (faulty_ && p_.bad_starts && n.life > 0) spoil_start(n);
  std::vector<std::string> notes;
  const Uuid before = n.incarnation;
  n.begin();
  const CheckScope scope(n.checks.get());
  auto dir = server::open_data_dir(*n.files, n.options, *n.random, &notes);
  if (!dir) return not_started(n, dir.status().with_context("opening the directory"));
  auto image = server::boot_image(**dir, n.options);
  if (!image) return not_started(n, image.status().with_context("the boot image"));
  if (n.disk.powered_off()) return not_started(n, {RAFTCS_ERR_IO, "the machine is off"});
  if (n.spoiled) {
    n.disk.clear_faults();
    n.disk.set_capacity(std::nullopt);
  }
  n.failed_starts = 0;
  n.dir = std::move(*dir);
  n.incarnation = n.dir->identity().incarnation;
  n.witness = n.dir->identity().witness;
  if (!before.is_zero() && n.incarnation != before && !n.wiped && !n.rots)
    return fail("node " + to_string(n.id) + " began anew without damage");
  opened_rotten(n, before);
  opened_cut(n, before);
  opened_after_loss(n, before, *image);
  for (const auto& line : notes) check_line(n, line);
  n.begin_lanes(make_types(), limits_of(p_));
  if (faulty_ && p_.plugin_faults && n.life > 0 && faults_.chance(0.2))
    n.types->faults().restores = static_cast<uint32_t>(faults_.between(1, 3));
  if (p_.seed % 3 != 0)  // no snapshot fits together with the old tables
    n.apply_lane->set_memory_meter([] { return server::FreeMemory{.address_space_bytes = 0}; });
  server::NodeEnvironment environment;
  environment.wall_ms = [this, &n] { return n.clock.local(now_).ns / kNsPerMs + n.wall_offset_ms; };
  environment.list_plugins = [this] { return plugin_files(); };
  environment.runs_apart = is_spare;
  if (p_.tables > 0 && p_.quota_bytes > 0)  // the quota is a sixth of the smallest limit
    environment.memory_limit_bytes = [this] { return uint64_t{6} * p_.quota_bytes; };
  if (p_.has_costly_snapshots())
    environment.resident_usage = [this, &n] {
      const bool is_short = faulty_ && n.snapshot_busy;
      if (is_short) hit("memory was short during a snapshot");
      return sys::MemoryUsage{.used_bytes = (is_short ? 472u : 428u) << 20,
                              .limit_bytes = 512 << 20};
    };
  if (p_.direct_reads) direct_reads_.describe(&environment);
  n.begin_node(std::move(*image), std::move(environment), n.clock.local(now_));
  // Scanning the log after each input takes more than half of a run.
  n.node->set_invariant_checks(true, p_.seed % 16 == 3 ? 1 : 32);
  n.up = true;
  n.started_at = now_;
  ++n.life;
  n.log_busy = n.apply_busy = n.snapshot_busy = n.halting_disk = false;
  n.unreported = n.unreported_applies = 0;
  n.stalled_until = Mono();
  n.ticks.clear();
  n.links_to_copy.clear();
  n.seen_commit = n.seen_applied = n.seen_snapshot = n.seen_durable = n.seen_config = Index();
  n.told_applied = Index();
  n.log_terms.clear();
  n.configs.clear();
  n.segment_of.clear();
  n.broken = n.in_doubt = n.stopping = false;
  note("node " + to_string(n.id) + " started");
  drive(n);
}

void Cluster::crash(SimNode& n, bool torn) {
  if (!n.up) return;
  ++report_.crashes;
  if (torn) ++report_.torn;
  if (n.unreported > 0) hit("a crash came between work and its report");
  note("node " + to_string(n.id) + " crashes" + (torn ? " in a write" : ""));
  trace(0xc0, n.id.value);
  stop_process(n);
  if (n.restart_only && !torn) {
    n.disk.restart_process();
    connections_end(n);
  } else {
    lose_power(n);
  }
  n.restart_only = false;
  if (oracle_.chance(0.05)) check_durable();
  come_back(n);
}

// The others notice, each at its time.
void Cluster::connections_end(SimNode& n) {
  for (auto& each : nodes_) {
    if (each->id == n.id || !each->up) continue;
    SimNode& other = *each;
    after(delay(p_.delay_mean_ns), [this, &other, id = n.id, life = other.life] {
      with_node(other, life, [this, &other, id] {  // perhaps later: the node may be paused
        hit("a connection to another node ended");
        other.node->peer_connection_ended(id, other.clock.local(now_));
      });
    });
  }
}

void Cluster::lose_power(SimNode& n) {
  CrashProfile profile;
  profile.ordered_metadata = p_.ordered_metadata;
  n.disk.crash(faults_, profile);
}

void Cluster::come_back(SimNode& n) {
  const uint64_t most = faulty_ && faults_.chance(0.1) ? 30'000 : 3'000;
  const DurationNs down_ns = static_cast<DurationNs>(faults_.below(most)) * kNsPerMs;
  // A stop that began before the healing may end after it, and a leader may need this node.
  if (!faulty_ && leader_at_ == Mono::never()) awake_at_ = std::max(awake_at_, now_ + down_ns);
  after(down_ns, [this, &n, life = n.life] {
    if (!n.up && n.life == life) start(n);
  });
}

void Cluster::stop_process(SimNode& n) {
  end_leadership(n);
  tables_.process_ended(n);
  direct_reads_.process_ended(n);
  n.end();
  check_engines(n);
  n.up = false;
  ++n.life;
  for (auto& [key, link] : links_)
    if (link.alive && link.node == n.id) kill_link(key, delay(p_.delay_mean_ns * 4));
}

void Cluster::with_node(SimNode& n, uint64_t life, std::function<void()> what) {
  if (!n.up || n.life != life || !report_.ok) return;
  if (n.paused_until == Mono::never()) {
    n.kept.push_back([this, &n, life, what = std::move(what)] { with_node(n, life, what); });
    return;
  }
  if (n.paused_until > now_) {
    at(n.paused_until, [this, &n, life, what = std::move(what)] { with_node(n, life, what); });
    return;
  }
  const CheckScope scope(n.checks.get());
  n.node->read_clock(n.clock.with_suspends(now_));
  what();
  drive(n);
}

void Cluster::drive(SimNode& n) {
  if (!n.up) return;
  const CheckScope scope(n.checks.get());
  Mono local = n.clock.local(now_);
  n.node->read_clock(n.clock.with_suspends(now_));
  if (p_.direct_reads) direct_reads_.begin_iteration(n);
  server::NodeEffects e = n.node->take_effects(local);
  if (p_.direct_reads) direct_reads_.publish(n);
  if (p_.tables > 0) tables_.changes().report(n);
  note_lease(n);
  n.take_jobs(&e);
  if (p_.churn && faulty_) leave_alone_with_a_change(n);
  if (n.broken && !e.peer_frames.empty())
    fail("node " + to_string(n.id) + " talks to peers after its disk failed");
  if (p_.copies) copies_.divert(n, &e);
  for (const auto& f : e.peer_frames) send_peer(n, f.peer, f.frame);
  for (const auto& f : e.client_frames) send_client(n, f.conn, f.frame);
  for (const auto& line : e.lines) check_line(n, line.text);
  for (const auto& reply : e.local_replies) operation_ended(reply.token, reply.result);
  if (p_.churn) note_membership(n);
  check_node(n);
  if (p_.leases) check_leases();
  if (e.stopped) return stopped(n);
  if (p_.tables > 0 && apply_in_loop(n, e.awaits_applied)) return drive(n);
  run_lanes(n);
  if (p_.tables > 0) tables_.take_jobs(n);
  Mono deadline = n.clock.global(n.node->next_deadline());
  // An earlier tick schedules the next one. Duplicates would multiply for the rest of the run.
  if (deadline == Mono::never() || (!n.ticks.empty() && *n.ticks.begin() <= deadline)) return;
  n.ticks.insert(deadline);
  at(deadline, [this, &n, life = n.life, deadline] {
    if (n.life == life) n.ticks.erase(deadline);
    with_node(n, life, [this, &n] {
      Mono t = n.clock.local(now_);
      if (t >= n.node->next_deadline()) n.node->tick(t);
    });
  });
}

void Cluster::begin() {
  g_check = nullptr;
  engine_record_ = {};
  make_nodes();
  if (report_.ok) make_clients();
  if (p_.early_wipe) {
    wiping_ = true;
    lull_until_ = now_ + kFirstMomentsNs;  // nothing else befalls nodes meanwhile
    first_moments();
  }
  // Also before there is a first leader.
  if (p_.bit_rot)
    after(static_cast<DurationNs>(faults_.between(0, 4'000)) * kNsPerMs,
          [this] { p_.live_rot ? rot_under() : lose_files(); });
}

bool Cluster::step() {
  if (!report_.ok || queue_.empty()) return false;
  std::pop_heap(queue_.begin(), queue_.end());
  const Item item = std::move(queue_.back());
  queue_.pop_back();
  now_ = item.at;
  ++report_.events;
  item.what();
  if (healed_ && keeps_log_for_absent()) note_needed_logs();
  if (p_.rollbacks) disks_.watch_rollback();
  if (p_.planted) planted_failure();
  return true;
}

void Cluster::finish() {
  if (report_.ok && !all_is_lost_) final_checks();
  for (const SimClient& c : clients_)
    for (const WorkSession& s : c.sessions)
      if (c.engine && !c.zombie) report_.resent += c.engine->info(s.handle).resent;
  for (const auto& [kind, times] : model_.kinds()) report_.hits[kind] += times;
  if (model_.expired() > 0) report_.hits["a session expired"] += model_.expired();
  report_.trace_hash = hash_;
}

Report Cluster::run() {
  CheckHandler before = set_check_handler(remember_check);
  begin();
  if (p_.hostile) make_hostile();
  if (p_.client_islands) schedule_islands();
  if (p_.leases) schedule_lease_step();
  if (p_.replicas) begin_replicas();
  if (p_.engines && !p_.replicas) create_replicas();
  if (p_.tables > 0 && p_.indexes) tables_.watches().step();
  if (p_.tables > 0 && p_.feed) tables_.feed().step();
  if (p_.priorities) priorities_.change_priorities();
  if (p_.direct_reads) direct_reads_.read_repeatedly();
  schedule_faults();
  heal_at_ = now_ + p_.fault_phase_ns;
  bool done = false;
  while (!done && step()) {
    if (!healed_ && (now_ >= heal_at_ || clients_done())) heal();
    if (!healed_) continue;
    look_for_leader();
    if ((report_.events & 63) != 0) continue;
    if (p_.tables > 0 && p_.code_changes) tables_.accept_without_frozen_nodes();
    done = leader_at_ != Mono::never() && clients_done() && replicas_equal() &&
           operations_done() && (!must_bear_a_loss() || status_allows_a_loss()) &&
           replicas_healthy() && tables_.unfinished().empty();
    told_too_late();
    if (!done) continue;
    phase_ended();
    if (anybody_frozen() && loses_the_only_copies()) break;
    if (anybody_frozen())
      thaw();
    else if (!loses_in_the_end())
      break;
    done = false;
  }
  if (report_.ok && !done) fail("the simulation ran dry");
  tables_.end_workload();
  if (report_.ok && p_.engines && !all_is_lost_) settle_engines();
  if (report_.ok && p_.direct_reads && !all_is_lost_) direct_reads_.check_progress();
  const bool is_settled = report_.ok && (!p_.priorities || (!all_is_lost_ && priorities_.check()));
  if (is_settled && report_.ok && p_.copies && !all_is_lost_) copies_.check_refusal();
  if (is_settled && report_.ok && p_.seed % 4 == 1 && plugin_ == nullptr && !p_.replicas)
    stay_calm();
  if (report_.ok && p_.pressure != 0 && !all_is_lost_) apply_pressure();
  finish();
  set_check_handler(before);
  return report_;
}

Report run_seed(const Profile& profile, bool verbose, PluginUnderTest* plugin) {
  return Cluster(profile, verbose, plugin).run();
}

}  // namespace raftcs::sim
