// event_loop.cpp: a node's worker threads and core event loop.
#include <algorithm>

#include "server/real_server.hpp"
#include "server/tables/change_watches.hpp"
#include "sys/clock.hpp"

namespace raftcs::server {
namespace {

constexpr int kWorkerRetryMs = 500;              // a full disk, a missing plugin
constexpr int kApplyEveryMs = 10;                // the apply interval while no caller is waiting
constexpr int kWorkPerTrim = 19;                 // so trimming takes 5 % of a busy apply thread
constexpr DurationNs kReportNs = 50 * kNsPerMs;  // busy workers report results this often
constexpr size_t kLocalIterationBytesMax = 32 << 10;

}  // namespace

void RealServer::start_service_lanes() {
  const rsm::Limits
      limits;  // replicated, so independent of node settings (limits.sessions is only admission)
  apply_lane_ = std::make_unique<ApplyLane>(*dir_, *apply_watch_, limits, options_.lane_bounds);
  apply_lane_->set_pace([this] { return end_lanes_ || sys::mono_now() >= report_at_; },
                        [this] { return end_lanes_.load(); });
  apply_lane_->set_clock(sys::mono_now);
  apply_lane_->set_memory_meter(
      [] { return FreeMemory{sys::resident_usage(), sys::free_address_space_bytes()}; });
  snapshot_lane_ = std::make_unique<SnapshotLane>(*dir_, *fs_, options_.data_dir);
  service_threads_ = std::make_unique<ServiceThreads>(ServiceThreads::Environment{
      options_, *fs_, plugins_, outbox_, [this](bool is_busy) { hand_over(is_busy); }, end_lanes_,
      kReportNs});
  table_threads_ = std::make_unique<TableThreads>(TableEnvironment{
      options_, *fs_, plugins_, [this](int level, const std::string& line) { log(level, line); },
      [this](TableDone&& done) {
        outbox_.leave([&](Handed& o) { o.tables.push_back(std::move(done)); });
        hand_over(false);
      },
      [this](TableDone&& done) {
        outbox_.post([&](Handed& o) { o.tables.push_back(std::move(done)); });
      },
      [this] { return new_plugins_ ? new_plugins_->list() : std::vector<PluginFile>(); }});
  apply_worker_ = std::make_unique<Worker<ApplyJob>>(
      "rcs-apply", kWorkerRetryMs, false, [this](std::vector<ApplyJob>* jobs) { run_apply(jobs); },
      [this] {
        outbox_.wake_if_applied();
        return trim_tables_while_idle();
      },
      kApplyEveryMs);
  if (!options_.plugins_dir.empty())
    scan_worker_ = std::make_unique<Worker<ApplyJob>>(
        "rcs-scan", 0, false, [this](std::vector<ApplyJob>* jobs) {
          if (!end_lanes_) plugins_.find_new();
          apply_worker_->post(std::exchange(*jobs, {}));
        });
  snapshot_worker_ = std::make_unique<Worker<SnapshotJob>>(
      "rcs-snap", kWorkerRetryMs, false, [this](std::vector<SnapshotJob>* jobs) {
        for (SnapshotJob& job : *jobs) {
          const Mono begun = sys::mono_now();
          SnapshotDone done = snapshot_lane_->run(job, [this] { return end_lanes_.load(); });
          if (auto* written = std::get_if<SnapshotWritten>(&done))
            written->took_ns = sys::mono_now() - begun;
          outbox_.post([&](Handed& o) { o.snapshot.push_back(std::move(done)); });
        }
        jobs->clear();
      });
}

void RealServer::start_lanes() {
  if (runs_services_) start_service_lanes();
  log_lane_ = std::make_unique<LogLane>(*dir_, options_.lane_bounds);
  log_lane_->set_clock(sys::mono_now);
  auto run_log = [this](std::vector<LogJob>* jobs) {
    // Reads run separately from writes, because the duration of writes is used to detect a slow
    // disk.
    if (std::vector<LogDone> read = log_lane_->run_reads(jobs); !read.empty()) {
      outbox_.post(
          [&](Handed& o) { std::move(read.begin(), read.end(), std::back_inserter(o.log)); });
      if (jobs->empty()) return;
    }
    const Mono begun = sys::mono_now();
    std::vector<LogDone> done = log_lane_->run(jobs);
    if (!done.empty() && done.back().write_seq != 0 && done.back().status.is_ok())
      done.back().took_ns = sys::mono_now() - begun;
    bool final = !done.empty() && !done.back().status.is_ok() &&
                 done.back().status.code() != RAFTCS_ERR_NO_SPACE;
    if (final) jobs->clear();  // nothing more reaches the disk (PS-02)
    outbox_.leave(
        [&](Handed& o) { std::move(done.begin(), done.end(), std::back_inserter(o.log)); });
    hand_over(log_worker_->has_jobs());
    if (dir_->is_prepared()) log_worker_->skip_quiet_moment();
  };
  // If the disk is full, a vote that is queued after the blocked entries does not wait for the
  // retry.
  log_worker_ = std::make_unique<Worker<LogJob>>("rcs-log", kWorkerRetryMs, true, run_log,
                                                 [this] { return dir_->prepare_ahead(); });
}

// Large results are handed over in parts. The next part is produced only when the outbox has room.
void RealServer::run_apply(std::vector<ApplyJob>* jobs) {
  const bool from_files = !options_.plugins_dir.empty();
  bool is_blocked = false;
  while (!jobs->empty() && !is_blocked && outbox_.wait_for_room()) {
    const bool only_entries = ApplyLane::only_entries(*jobs);
    ApplyDone done;
    const Mono begun = sys::mono_now();
    report_at_ = begun + kReportNs;
    apply_lane_->run(jobs, &done);
    if (from_files && !done.halted.is_ok() && plugins_.find_new()) apply_lane_->run(jobs, &done);
    is_blocked = done.is_blocked();
    done.took_ns = sys::mono_now() - begun;
    outbox_.leave([&](Handed& o) {
      o.result_bytes += done.result_bytes;
      o.apply.push_back(std::move(done));
    });
    // The flag must be read after the results are in the outbox, because post_apply() sets the flag
    // and then looks for results.
    if (awaits_applied_ || !only_entries || is_blocked)
      hand_over(!jobs->empty() || apply_worker_->has_jobs());
  }
  trim_tables_while_busy();
}

// A busy apply thread never runs its idle task.
void RealServer::trim_tables_while_busy() {
  const Mono begun = sys::mono_now();
  if (begun < trim_at_) return;
  apply_lane_->trim_tables();
  const Mono ended = sys::mono_now();
  trim_at_ = ended + kWorkPerTrim * (ended - begun);
}

// Compaction frees nothing until the event loop has exchanged its pins for new ones.
bool RealServer::trim_tables_while_idle() {
  const rsm::TablesTrimmed trimmed = apply_lane_->trim_tables();
  if (trimmed.needs_new_pins) {
    std::vector<ApplyJob> none;
    ApplyDone done;
    apply_lane_->run(&none, &done);
    outbox_.post([&](Handed& o) { o.apply.push_back(std::move(done)); });
  }
  return trimmed.has_more;
}

// A scan starts each new file, which can take seconds. Entries must not queue behind that.
void RealServer::divert_to_scan(std::vector<ApplyJob>* jobs) {
  if (!scan_worker_) return;
  std::vector<ApplyJob> diverted;
  std::ranges::copy_if(*jobs, std::back_inserter(diverted), ApplyLane::wants_plugins);
  std::erase_if(*jobs, ApplyLane::wants_plugins);
  scan_worker_->post(std::move(diverted));
}

// Usually no caller waits for a follower to apply entries, and waking the apply thread or the core
// costs as much as a message. So those wake-ups are deferred.
void RealServer::post_apply(std::vector<ApplyJob>&& jobs, bool awaits_applied) {
  const bool awaited_before = awaits_applied_.exchange(awaits_applied);
  const bool may_wait = !awaits_applied && ApplyLane::only_entries(jobs);
  apply_worker_->post(std::move(jobs), may_wait);
  if (!awaits_applied || awaited_before) return;
  apply_worker_->hurry();
  outbox_.wake_if_applied();
}

void RealServer::read_again(std::vector<std::pair<ServiceNum, QueryItem>>&& items, Mono now) {
  for (auto& [service, item] : items) {
    if (service_threads_->post_query(service, item)) continue;
    std::vector<QueryDone> done(1);
    done[0].item = std::move(item);
    done[0].result.status = {RAFTCS_ERR_NOT_FOUND, "the service was dropped"};
    node_->read_beside(std::move(done), now);
  }
}

void RealServer::run_core() {
  std::unique_lock lock(turn_mutex_);
  // A local client handles a small frame itself. Under load, the core works in parallel with it.
  sockets_->local().set_on_frame(
      // NOLINTNEXTLINE(bugprone-exception-escape): std::visit throws only for a valueless job.
      [this](size_t bytes) noexcept { hand_over(bytes > kLocalIterationBytesMax); });
  if (table_threads_) sockets_->watch(table_threads_->fd());
  sockets_->wake();  // for frames that came earlier
  std::vector<net::ServerInput> inputs;
  while (!finished_) {
    inputs.clear();
    sockets_->poll(next_deadline(), &inputs, &lock);
    if (table_threads_) {
      for (TableDone& done : table_threads_->collect(sockets_->may_watched_be_readable()))
        outbox_.leave([&](Handed& o) { o.tables.push_back(std::move(done)); });
    }
    if (!finished_ && turn(&inputs)) {
      lock.unlock();
      board_->end_waits();
      lock.lock();
    }
    if (service_threads_) service_threads_->sweep();  // joins threads, so only the core may call it
    if (table_threads_) table_threads_->sweep();
  }
  lock.unlock();  // a caller that the board waits for may need it
  board_->close();
  lock.lock();
  end_core();
}

Mono RealServer::next_deadline() const {
  Mono deadline = std::min(node_->next_deadline(), board_->next());
  if (table_threads_) deadline = std::min(deadline, table_threads_->next_deadline());
  return monitor_ ? std::min(deadline, monitor_->next()) : deadline;
}

// [a worker thread, between jobs, or a local client] Call after leaving results in the outbox, or a
// frame. Waking the core costs more than an iteration, so an idle worker runs the iteration itself.
// Timers that are due are left to the core, which reads its frames first.
void RealServer::hand_over(bool lane_is_busy) {
  const CheckScope scope(checks_.get());  // the thread may belong to the application
  std::unique_lock lock(turn_mutex_, std::defer_lock);
  bool wakes_readers = false, wakes_core = true;
  if (!lane_is_busy && lock.try_lock() && !finished_ && sys::mono_now() < next_deadline()) {
    std::vector<net::ServerInput> none;
    wakes_readers = turn(&none);
    wakes_core = finished_ || !sockets_->may_sleep_on(next_deadline());
  }
  if (lock) lock.unlock();
  if (wakes_core) sockets_->wake();
  if (wakes_readers) board_->end_waits();
}

// Requires: turn_mutex_. Returns true if local readers must be woken. That is done without the
// lock, because a reader often preempts this thread, and then needs the lock for its next read.
bool RealServer::turn(std::vector<net::ServerInput>* inputs) {
  const Mono begun = sys::mono_now();
  Mono now = begun;
  take_outbox(now);
  sockets_->take_local(inputs);
  node_->read_clock(sys::boot_now());
  if (foreign_frames_ == 0 && sockets_->foreign_frames() != 0)
    log(RAFTCS_LOG_WARNING,
        "ignored a connection with a custom ZeroMQ identity or multipart messages");
  foreign_frames_ = sockets_->foreign_frames();
  log_peer_error(now);
  for (const net::RefusedKey& each : sockets_->take_refused_keys()) node_->key_refused(each, now);
  node_->listening(sockets_->listening());
  for (NodeId peer : sockets_->take_ended_peers()) node_->peer_connection_ended(peer, now);
  for (net::ConnId conn : sockets_->take_moving_clients()) node_->client_moves(conn, now);
  for (net::ServerInput& input : *inputs) {
    if (input.from_peer)
      node_->peer_frame(input.frame, now);
    else
      node_->client_frame(input.conn, input.frame, now, input.key);
  }
  if (now >= node_->next_deadline()) node_->tick(now);
  bool wakes_readers = false;
  for (bool has_applied = true; has_applied;) {
    NodeEffects effects = node_->take_effects(now);
    if (board_->publish([this](LocalView* view) { node_->update_view(view); }))
      wakes_readers = true;
    std::vector<ApplyJob> jobs = std::exchange(effects.apply, {});
    const bool is_awaited = effects.awaits_applied;
    carry_out(std::move(effects));
    if (!runs_services_) break;
    node_->report_changes();
    divert_to_scan(&jobs);
    has_applied = !jobs.empty() && !finished_ && apply_in_loop(&jobs, is_awaited);
    post_apply(std::move(jobs), is_awaited);
    if (has_applied) now = sys::mono_now();
  }
  if (monitor_ && now >= monitor_->next()) monitor_->publish(collect_facts(now));
  iterations_.add(sys::mono_now() - begun, now);
  return wakes_readers;
}

void RealServer::watch_tables(std::shared_ptr<ChangeReader> reader, const ChangeFilter& filter) {
  {
    const std::lock_guard lock(turn_mutex_);
    node_->watch_tables(std::move(reader), filter);
  }
  wake();
}

void RealServer::unwatch_tables(const ChangeReader* reader) {
  const std::lock_guard lock(turn_mutex_);
  node_->unwatch_tables(reader);
}

bool RealServer::is_deterministic(const std::string& service) {
  const std::lock_guard lock(turn_mutex_);
  return node_->named_service(service).kind == NamedService::Kind::deterministic;
}

Facts RealServer::collect_facts(Mono now) {
  Facts facts = node_->facts(now);
  facts.longest_iteration_ns = iterations_.value_ns();
  return facts;
}

// Saves waking the apply thread, and copying pages. Returns true if the node has new effects.
bool RealServer::apply_in_loop(std::vector<ApplyJob>* jobs, bool is_awaited) {
  const Mono begun = sys::mono_now();
  const auto unpin = [this, begun](ServiceNum service) {
    node_->unpin_tables(service);
    board_->unpin(service, begun);
  };
  std::optional<ApplyDone> done;
  apply_worker_->stand_in([&] {
    if (!outbox_.has_applied()) done = apply_lane_->run_in_loop(jobs, is_awaited, unpin);
    return done && apply_lane_->machine().may_need_trim();
  });
  if (!done) return false;
  const Mono now = sys::mono_now();
  done->took_ns = now - begun;
  node_->apply_done(std::move(*done), now);
  return true;
}

// Rate-limited, because a member's connection errors may alternate until their cause is fixed.
void RealServer::log_peer_error(Mono now) {
  if (sockets_->peer_trouble() == peer_trouble_) return;
  peer_trouble_ = sockets_->peer_trouble();
  if (peer_trouble_.empty()) return;
  const std::string line = peer_troubles_.tell(peer_trouble_, peer_trouble_ + "; retrying", now);
  if (!line.empty()) log(RAFTCS_LOG_WARNING, line);
}

void RealServer::take_outbox(Mono now) {
  Handed box = outbox_.take();
  // After that, so that `status` counts all queries before it.
  if (const auto news = board_->take_news(now)) node_->local_news(*news, now);
  for (const LogDone& done : box.log) node_->log_done(done, now);
  for (ApplyDone& done : box.apply) node_->apply_done(std::move(done), now);
  for (auto& [service, done] : box.services) {
    if (done.is_dropped) service_threads_->dropped(service);
    node_->service_done(service, std::move(done), now);
  }
  for (CheckpointWritten& done : box.checkpoints) node_->checkpoint_done(std::move(done), now);
  for (TableDone& done : box.tables) node_->table_done(std::move(done), now);
  read_again(std::move(box.read_again), now);
  if (!box.read_beside.empty()) node_->read_beside(std::move(box.read_beside), now);
  for (SnapshotDone& done : box.snapshot) node_->snapshot_done(std::move(done), now);
  for (AdminCall& call : box.admin) {
    admin_calls_[++admin_token_] = std::move(call.done);
    node_->admin(admin_token_, call.verb, call.args, now);
  }
  if (box.security) {
    sockets_->set_keys(box.security->keys, box.security->to_peers);
    node_->set_access(box.security->allows);
  }
  if (box.reload && box.reload->is_ok()) log(RAFTCS_LOG_INFO, "keys were reloaded");
  if (box.reload) node_->keys_reloaded(*box.reload);
  if (box.stop) node_->begin_stop(now);
}

// Frames to peers go first: they have the longest path (two network hops and a disk write), and a
// commit needs a peer. Messages that must wait for a write are not among these frames
// (Outgoing::after_write).
void RealServer::carry_out(NodeEffects&& e) {
  for (const auto& p : e.peer_addresses) sockets_->set_peer(p.peer, p.address);
  for (const auto& f : e.peer_frames)
    sockets_->send_peer(f.peer, f.frame);  // lossy; raft sends again
  log_worker_->post(std::move(e.log));
  if (runs_services_) {
    snapshot_worker_->post(std::move(e.snapshot));
    for (TableJob& job : e.tables) table_threads_->post(std::move(job));
    for (auto& [service, job] : e.apart) service_threads_->post(service, std::move(job));
    for (WriteCheckpoint& job : e.checkpoints) service_threads_->post(std::move(job));
  }
  for (const auto& f : e.client_frames)
    if (!sockets_->send_client(f.conn, f.frame)) node_->client_gone(f.conn);
  for (auto& reply : e.local_replies) {
    auto it = admin_calls_.find(reply.token);
    if (it == admin_calls_.end()) continue;
    it->second(std::move(reply.result));
    admin_calls_.erase(it);
  }
  for (const auto& line : e.lines) log(line.level, line.text);
  if (observer_ != nullptr)
    for (const auto& state : e.states) observer_->state_changed(state);
  Info now_info = node_->info();
  sockets_->unread().set_limit(now_info.unsent_bytes_max);
  {
    std::lock_guard lock(info_mutex_);
    now_info.client_address = std::move(info_.client_address);
    now_info.peer_address = std::move(info_.peer_address);
    info_ = std::move(now_info);
  }
  if (observer_ != nullptr) observer_->leads_in(info_.leads ? info_.term : Term());
  if (e.stopped) finished_ = true;
}

void RealServer::end_core() {
  if (monitor_) monitor_->stopped();
  sockets_->close();
  end_lanes_ = true;
  plugins_.cancel_calls();
  if (new_plugins_) new_plugins_->stop();
  outbox_.end_lanes();
  log_worker_->stop();
  if (runs_services_) {
    if (scan_worker_) scan_worker_->stop();
    apply_worker_->stop();
    snapshot_worker_->stop();
    service_threads_->stop();
    table_threads_->stop();
    plugins_.record_stop();
  }
  for (AdminCall& call : outbox_.end())
    call.done({{RAFTCS_ERR_CLOSED, "the server is stopped"}, {}});
  for (auto& [token, done] : admin_calls_) done({{RAFTCS_ERR_CLOSED, "the server is stopped"}, {}});
  admin_calls_.clear();
  {
    std::lock_guard lock(info_mutex_);
    info_.running = false;
    info_.leads = false;
  }
  if (observer_ != nullptr) observer_->stopped();
}

}  // namespace raftcs::server
