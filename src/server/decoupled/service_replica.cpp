// service_replica.cpp: see service_replica.hpp. Divergence and health are in replica_health.cpp.
#include "server/decoupled/service_replica.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.hpp"
#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr bool kTransitions[5][5] = {
    // to: restoring, running, fetching_files, halted, diverged
    {true, true, true, true, true},      // from restoring
    {true, false, true, true, true},     // from running
    {true, false, false, false, false},  // from fetching_files
    {true, false, true, false, true},    // from halted
    {true, true, true, false, false},    // from diverged
};

// A process that crashes twice at one entry will do so again. One that is killed may not.
constexpr uint32_t kCrashesMax = 2, kKillsMax = 20;
// A halted replica waits several times as long as its last attempt took, within these limits.
constexpr DurationNs kHaltMinNs = 2 * kNsPerSecond, kHaltMaxNs = 10 * kNsPerSecond;
constexpr DurationNs kHaltTimesAttempt = 4;
// Older unapplied entries make new commands wait. Well below rsm::kStandsAfterNs, after which the
// log refuses commands: the oldest one may have waited for another leader before.
constexpr DurationNs kBehindNs = 3 * kNsPerSecond;

// For backlog_exceeds(): when a replica that takes no checkpoints fetches one
// from another member, and when the leader refuses commands instead.
constexpr uint64_t kOverflowBacklogs = 2, kFullBacklogs = 4;

void set_in(std::set<ServiceNum>* services, ServiceNum service, bool is_in) {
  if (is_in)
    services->insert(service);
  else
    services->erase(service);
}

}  // namespace

const rsm::ServiceInfo& ReplicaContext::info(ServiceNum service) const {
  static const rsm::ServiceInfo dropped{};
  for (const auto& [name, each] : node.services)
    if (each.num == service) return each;
  return dropped;
}

PluginFile ReplicaContext::plugin_file(const std::string& type) const {
  if (node.environment.list_plugins)
    for (PluginFile& file : node.environment.list_plugins())
      if (std::find(file.types.begin(), file.types.end(), type) != file.types.end())
        return std::move(file);
  return {};
}

bool ReplicaContext::has_joined() const {
  const raft::Member* self =
      raft::find_member(node.raft.membership_at(node.applied), node.identity.node);
  return self != nullptr && !node.is_restoring() &&
         (self->incarnation.is_zero() || self->incarnation == node.identity.incarnation);
}

// --- phases -------------------------------------------------------------------------------------

ServiceReplica::ServiceReplica(ReplicaContext& context, const rsm::Beginning& from)
    : context_(context),
      node_(context.node),
      service_(from.service),
      type_(context.info(from.service).type),
      phase_(Restoring{}),
      checkpoints_(node_.options, {}),
      replies_(from, {}),
      throttle_(node_.options.bounds.changed_bytes),
      follower_throttle_(throttle_) {
  reset(from);
}

void ServiceReplica::reset(const rsm::Beginning& from) {
  const bool has_fault = fault().has_value();
  const files::CheckpointKind kind = checkpoints_.kind();
  checkpoints_ = CheckpointSet(node_.options, {from.at, from.base});
  checkpoints_.note_kind(kind);
  replies_ = ReplyLedger(from, context_.log_at_start);
  engines_ = from.engines;
  backlog_ = {};
  backlog_failure_ = Status::ok();
  backlog_.drop_through(from.at);
  add_to_backlog(from.work);
  set_condemned({});
  executed_to_ = {};
  pruned_ = {};
  backlog_memory_bytes_ = 0;  // the job also lets the files of the old backlog be deleted
  node_.edit(Owner<ServiceReplica>()).digests.erase(service_);
  restore({backlog_.last(), node_.now}, has_fault);
}

// A verdict from before the node's start lasts until a reseed (upkeep/comparison.cpp).
void ServiceReplica::set_condemned(Index at) {
  const auto& inherited = node_.environment.divergence;
  condemned_at_ = inherited && inherited->service == service_.value ? inherited->index : at;
}

void ServiceReplica::enter(Phase next_phase) {
  RCS_CHECK(kTransitions[phase_.index()][next_phase.index()]);
  phase_ = std::move(next_phase);
}

bool ServiceReplica::has_instance() const {
  if (const auto* diverged = std::get_if<Diverged>(&phase_)) return diverged->has_instance;
  return phase() == ReplicaPhase::restoring || phase() == ReplicaPhase::running;
}

void ServiceReplica::check_invariants() const {
  const Index checkpoint = checkpoints_.latest().at;
  RCS_CHECK(checkpoints_.merge_limit() <= checkpoint);
  RCS_CHECK(checkpoint <= backlog_.applied());
  RCS_CHECK(replies_.is_settled(checkpoint));
  RCS_CHECK(has_instance() || !checkpoints_.is_in_progress());
  if (phase() == ReplicaPhase::fetching_files)
    RCS_CHECK(replies_.unlogged().empty());
  else
    RCS_CHECK((phase() == ReplicaPhase::diverged) ==
              (condemned_at_ || replies_.audit.divergence() != nullptr));
}

void ServiceReplica::discard_instance() {
  epoch_ = ++context_.epoch;
  instance_ = {};
  replies_.forget_instance();
  checkpoints_.abandon();
  throttle_.saved();
}

void ServiceReplica::restore(Restoring restoring, bool reloads_plugin) {
  discard_instance();
  const Checkpoint& from = checkpoints_.latest();
  restoring.until = std::max({restoring.until, from.at, Index(1)});
  EnginePlan plan = engine_plan();
  std::vector<rsm::BacklogEntry> entries = backlog_.rewind(from.at, node_.now);
  if (plan.barrier) {
    instance_.barrier = plan.barrier;
    std::erase_if(entries, [&](const raft::Entry& entry) { return entry.index >= plan.barrier; });
    restoring.until = std::min(restoring.until, entries.back().index);
  }
  enter(std::move(restoring));
  instance_.progress_at = node_.now;
  if (CallWatch* const calls = node_.environment.calls) {
    instance_.plugin_on_trial = context_.plugin_file(type_).mark;
    if (instance_.plugin_on_trial != 0) calls->has_state(instance_.plugin_on_trial);
  }
  post(RestoreInstance{epoch_, from, type_, context_.leaders_plugins[type_], context_.log_at_start,
                       reloads_plugin, std::move(plan), instance_.call});
  post(ApplyBacklog{std::move(entries)});
}

void ServiceReplica::restart() {
  if (phase() == ReplicaPhase::fetching_files) return;
  // The last failure may have been early in a replay, and reads may have seen later entries.
  if (const auto* halted = std::get_if<Halted>(&phase_))
    return restore({backlog_.last(), node_.now, halted->fault}, true);
  restore({backlog_.last(), node_.now}, fault().has_value());
}

void ServiceReplica::failed(ServiceFault failure) {
  RCS_CHECK(has_instance());
  failure.call = instance_.call->get();
  if (is_engine_corrupt() && failure.code == FaultCode::call_failed)
    failure.code = FaultCode::engine_corrupt;
  if (checkpoints_.is_in_progress()) checkpoint_failed(failure.status);
  if (failure.code == FaultCode::process_killed) checkpoints_.process_killed();
  if (auto* diverged = std::get_if<Diverged>(&phase_)) {
    diverged->has_instance = false;
    return;
  }
  const auto* restoring = std::get_if<Restoring>(&phase_);
  Restoring attempt = restoring != nullptr ? *restoring : Restoring{{}, node_.now};
  const bool may_be_chance =
      (failure.code == FaultCode::process_crashed && ++attempt.crashes < kCrashesMax) ||
      (failure.code == FaultCode::process_killed && ++attempt.kills < kKillsMax);
  if (may_be_chance && !fault()) {
    node_.log_line(RAFTCS_LOG_WARNING,
                   failure.status.text() + "; a new process resumes from the last checkpoint");
    attempt.until = std::max({attempt.until, failure.entry, backlog_.applied()});
    return restore(std::move(attempt), false);
  }
  const DurationNs wait_ns = kHaltTimesAttempt * (node_.now - attempt.since);
  enter(Halted{std::move(failure), node_.now + std::clamp(wait_ns, kHaltMinNs, kHaltMaxNs)});
}

void ServiceReplica::begin_fetch() {
  if (phase() == ReplicaPhase::fetching_files) return;
  discard_instance();
  node_.edit(Owner<ServiceReplica>()).digests.erase(service_);
  enter(FetchingFiles{});
  post(DiscardInstance{epoch_});
}

void ServiceReplica::adopt(Checkpoint checkpoint, bool has_arrived) {
  begin_fetch();
  const bool replaces = checkpoints_.adopt(std::move(checkpoint), has_arrived);
  if (has_arrived) corruption_ = Status::ok();
  drop_backlog(replaces);
}

void ServiceReplica::end_fetch() {
  if (phase() == ReplicaPhase::fetching_files) restore({backlog_.last(), node_.now}, false);
}

void ServiceReplica::advance() {
  const auto retry_at = [this] {
    const auto* halted = std::get_if<Halted>(&phase_);
    return halted != nullptr ? halted->retry_at : Mono::never();
  };
  if (node_.now >= retry_at()) restart();
  check_heartbeats();
  judge();
  offer_digests();
  request_engine_checkpoint();
  const Mono checkpoint_at = advance_checkpoints();
  pass_engine_barrier();
  tend_directory();
  limit_backlog_memory();
  next_ = Mono::never();
  for (const Mono at :
       {retry_at(), checkpoint_at, send_dissent(), stalls_at(), checkpoints_.slow_at()})
    if (at > node_.now) next_ = std::min(next_, at);
  next_ = std::min(next_, publish_backpressure());
  if (instance_.is_stopped && has_instance() && phase() != ReplicaPhase::diverged)
    publish_stop();
  else
    publish_health();
  check_invariants();
}

// --- entries and their replies ------------------------------------------------------------------

void ServiceReplica::add_to_backlog(const std::vector<rsm::BacklogEntry>& entries) {
  for (const rsm::BacklogEntry& entry : entries) {
    backlog_.add(entry, node_.now);
    checkpoints_.add_entry(entry.bytes());
    if (auto change = rsm::engine_change_of(entry.index, entry.payload))
      if (change->at > engine_changed_at()) engines_.push_back(std::move(*change));
  }
}

void ServiceReplica::committed(std::vector<rsm::BacklogEntry> entries) {
  if (backlog_.lag() == 0) instance_.progress_at = node_.now;
  const uint64_t bytes_before = backlog_.bytes();
  const Index changed_before = engine_changed_at();
  add_to_backlog(entries);
  const uint64_t bytes = backlog_.bytes() - bytes_before;
  throttle_.given(bytes, lag_bytes(), node_.now);
  follower_throttle_.given_to_follower(bytes, context_.lags.max_backlog_bytes(service_, node_.now),
                                       node_.now);
  if (engine_changed_at() != changed_before) return restart();
  if (has_instance() && !instance_.barrier) post(ApplyBacklog{std::move(entries)});
}

void ServiceReplica::executed(ServiceDone& done) {
  RCS_CHECK(done.epoch == epoch_ && has_instance());
  const bool has_progressed = done.applied > backlog_.applied() && !done.failure;
  if (!done.failure) instance_.progress_at = node_.now;
  instance_.wishes = done.wishes;
  instance_.shared = std::move(done.shared);
  instance_.digests.insert(instance_.digests.end(), done.digests.begin(), done.digests.end());
  backlog_.applied_through(done.applied);
  busy_ns_ += done.took_ns;
  if (has_progressed && !done.audit && done.applied > executed_to_)
    checkpoints_.add_work(done.took_ns);
  executed_to_ = std::max(executed_to_, done.applied);
  if (auto* restoring = std::get_if<Restoring>(&phase_)) {
    if (restoring->fault && done.applied >= std::max(restoring->fault->entry, Index(1)))
      restoring->fault.reset();
    if (done.applied >= restoring->until) enter(Running{});
  }

  if (done.audit) replies_.audit.recall(*done.audit, checkpoints_.latest().at);
  for (rsm::Answers& answers : done.answers) {
    if (!replies_.executed(std::move(answers))) continue;
    instance_.has_unproposed = instance_.has_unproposed || !may_propose();
    if (!instance_.has_unproposed) context_.early.propose(replies_.unlogged().back());
  }
  judge();

  checkpoints_.set_files(done.files);
  engine_marker_ = done.files.engine_marker;
  hard_links_ = done.files.hard_links;
  checkpoints_.note_kind(done.files.kind);
  if (checkpoints_.is_in_progress() && has_progressed)
    throttle_.worked(done.took_ns, done.files.changed_bytes, node_.now);
  FilesState& files = node_.edit(Owner<ServiceReplica>()).state_files[service_];
  done.files.pause_ns = done.checkpoint ? done.took_ns : files.pause_ns;
  files = done.files;
  if (done.checkpoint || !done.checkpoint_failed.is_ok())
    checkpoints_.captured(done.took_ns, node_.now);
  if (done.checkpoint) node_.out.checkpoints.push_back(std::move(*done.checkpoint));
  if (!done.checkpoint_failed.is_ok()) checkpoint_failed(done.checkpoint_failed);
}

// While a skip is pending, replies may depend on a command that is about to be discarded.
bool ServiceReplica::may_propose() const {
  return node_.serving() && pending_skips_ == 0 && !condemned_at_ &&
         replies_.audit.divergence() == nullptr &&
         !(context_.holds_checkpoints && uses_engine());  // the engine is not confirmed yet
}

void ServiceReplica::propose_replies() {
  if (!instance_.has_unproposed || !may_propose()) return;
  for (const rsm::Answers& answers : replies_.unlogged()) context_.proposals.add(answers);
  instance_.has_unproposed = false;
}

void ServiceReplica::began_serving() {
  pending_skips_ = 0;  // those of earlier terms are applied or lost
  instance_.has_unproposed = true;
  propose_replies();
}

void ServiceReplica::logged(const rsm::AnswersTaken& taken) {
  replies_.logged(taken);
  if (!taken.refused) return;
  skip_ended();
  backlog_.skip_commands(taken.entry);
  if (engine_changed_at() == taken.entry) engines_.pop_back();
  if (phase() != ReplicaPhase::fetching_files)  // the instance may have executed the commands
    restore({backlog_.last(), node_.now}, fault().has_value());
}

LoggedReplies ServiceReplica::logged_replies() const {
  const auto& unlogged = replies_.unlogged();
  const Index settled = unlogged.empty()
                            ? backlog_.applied()
                            : std::min(backlog_.applied(), unlogged.front().entry.prev());
  return {replies_.answered(), settled, context_.has_joined()};
}

Status ServiceReplica::check_skip(Index entry) const {
  const Index settled = std::max(replies_.answered(), may_propose() ? backlog_.applied() : Index());
  const Index waiting = backlog_.lag() == 0 ? Index() : backlog_.first_command_after(settled);
  if (waiting && entry == waiting) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE,
          label() + " is not halted or stalled at entry " + to_string(entry) +
              (waiting ? "; its first command without a reply is at entry " + to_string(waiting)
                       : std::string())};
}

void ServiceReplica::propose_skip(Index entry) {
  ++pending_skips_;
  rsm::Answers refused;
  refused.service = service_;
  refused.entry = entry;
  refused.refused = true;
  context_.proposals.add(refused);
}

void ServiceReplica::skip_ended() {
  if (pending_skips_ > 0) --pending_skips_;
}

// A replica that lags has a timer to run, or reports the next one when it has caught up.
Wishes ServiceReplica::wishes() const {
  return {backlog_.lag() == 0 ? instance_.wishes.next_timer : LogTime::never(),
          instance_.wishes.presence};
}

// --- checkpoints --------------------------------------------------------------------------------

Mono ServiceReplica::advance_checkpoints() {
  if (phase() != ReplicaPhase::running) return Mono::never();
  const Checkpoint* written = checkpoints_.uncommitted();
  if (written != nullptr && replies_.is_settled(written->at)) {
    node_.count_replay_time(checkpoints_.commit());
    throttle_.saved();
    drop_backlog();
  }
  // A checkpoint could delete the files of an incoming snapshot that is not restored yet.
  if (context_.holds_checkpoints || node_.is_restoring() || !node_.can_take_part())
    return Mono::never();
  const Mono due_at = checkpoints_.due_at(backlog_, node_.has(Trouble::no_space));
  if (node_.now >= due_at) post(checkpoints_.begin(backlog_, node_.now));
  return due_at;
}

// Publishes the directory's size, and lets its obsolete checkpoints be deleted. An incoming
// snapshot may reference an earlier checkpoint than this member's own, so nothing is deleted
// meanwhile.
void ServiceReplica::tend_directory() {
  const auto& directory = checkpoints_.directory();
  if (!directory) return;
  node_.edit(Owner<ServiceReplica>()).state_files[service_].bytes = directory->bytes;
  if (phase() == ReplicaPhase::fetching_files || node_.is_restoring()) return;
  PruneCheckpoints prune{std::min(checkpoints_.in_snapshot(), checkpoints_.latest().at)};
  if (const auto held = context_.held.find(service_); held != context_.held.end())
    prune.held.insert(held->second.begin(), held->second.lower_bound(prune.keep_from));
  if (prune != pruned_) post(pruned_ = std::move(prune));
}

// The commands that arrive during a checkpoint get memory of their own, so that the backlog of an
// engine with cheap checkpoints stays off the disk.
void ServiceReplica::limit_backlog_memory() {
  if (!checkpoints_.has_directory()) return;
  const uint64_t usual_bytes = std::max<uint64_t>(node_.options.bounds.backlog_memory_bytes, 1);
  const uint64_t bytes = usual_bytes + (checkpoints_.is_in_progress() ? usual_bytes / 2 : 0);
  if (std::exchange(backlog_memory_bytes_, bytes) != bytes)
    node_.out.apply.push_back(ApplyBacklogLimit{service_, bytes});
}

void ServiceReplica::drop_backlog(bool replaces) {
  const Checkpoint& latest = checkpoints_.latest();
  backlog_.drop_through(latest.at);
  replies_.drop_through(latest.at);
  if (backlog_.resident_bytes() <= node_.options.bounds.backlog_memory_bytes)
    backlog_failure_ = Status::ok();
  node_.out.apply.push_back(ApplyAdvance{service_, latest.at, latest.base, replaces});
}

void ServiceReplica::checkpoint_written(CheckpointWritten&& written) {
  if (written.epoch != epoch_ || !checkpoints_.is_in_progress()) return;
  // The checkpoint may have moved an interrupted transfer to the trash. This deletes nothing else.
  if (checkpoints_.has_directory()) post(PruneCheckpoints{});
  if (written.status.is_ok())
    return checkpoints_.written(std::move(written.checkpoint), written.took_ns);
  checkpoint_failed(written.status);
  post(InspectFiles{});
}

void ServiceReplica::checkpoint_failed(const Status& why) {
  if (checkpoints_.failure().is_ok())  // otherwise health reports it
    node_.log_line(RAFTCS_LOG_WARNING,
                   "the checkpoint of " + label() + " failed and will be retried: " + why.text());
  checkpoints_.failed(why, node_.now);
  throttle_.saved();
}

// A backlog on disk is measured against the directory, which costs as much to copy or to fetch.
bool ServiceReplica::backlog_exceeds(uint64_t times) const {
  const Bounds& bounds = node_.options.bounds;
  const uint64_t usual_bytes = bounds.backlog_bytes_min;
  if (!checkpoints_.has_directory()) return backlog_.memory_bytes() > times * usual_bytes;
  const auto& directory = checkpoints_.directory();
  return backlog_.bytes() > times * std::max(usual_bytes, directory ? directory->bytes : 0) ||
         backlog_.resident_bytes() > times * usual_bytes ||
         backlog_.size() > times * bounds.backlog_entries_min;
}

bool ServiceReplica::overflows() const {
  return backlog_exceeds(kOverflowBacklogs) && (!checkpoints_.failure().is_ok() || fault());
}

// A long backlog is normal for a directory whose checkpoints are rare.
bool ServiceReplica::is_behind() const {
  const uint64_t window_bytes = node_.options.bounds.apply_window_bytes;
  const bool is_saving = checkpoints_.is_in_progress();
  const bool is_large =
      checkpoints_.has_directory()
          ? backlog_.unapplied_bytes() > window_bytes / 2 ||
                (is_saving &&
                 backlog_.bytes() > checkpoints_.directory_due_bytes() + window_bytes / 2)
          : backlog_.memory_bytes() > 2 * window_bytes && (backlog_.lag() > 0 || is_saving);
  return is_large && !fault();
}

// The backlog, if it is large and waits for a checkpoint of state files.
uint64_t ServiceReplica::lag_bytes() const {
  const bool lags = checkpoints_.is_in_progress() && checkpoints_.has_files() && !fault();
  return lags && backlog_.bytes() > throttle_.free_bytes() ? backlog_.bytes() : 0;
}

// The clients of a faulty replica get the real cause instead of BUSY.
Mono ServiceReplica::publish_backpressure() {
  const Mono now = node_.now;
  const bool is_healthy = !fault();
  const Backlog::Item* oldest = is_healthy ? backlog_.next() : nullptr;
  const Mono behind_at = oldest != nullptr ? oldest->since + kBehindNs : Mono::never();
  const Mono throttled_until = std::max(throttle_.until(), follower_throttle_.until());
  auto& published = node_.edit(Owner<ServiceReplica>());
  set_in(&published.catching_up, service_, now >= behind_at || awaits_engine());
  set_in(&published.comparing_engine, service_, context_.holds_checkpoints && uses_engine());
  set_in(&published.backlog_full, service_,
         !checkpoints_.failure().is_ok() && backlog_exceeds(kFullBacklogs));
  set_in(&published.throttled, service_, now < throttled_until && is_healthy);
  Mono change_at = context_.lags.send_report(service_, lag_bytes(), now);
  for (const Mono at : {behind_at, throttled_until})
    if (at > now) change_at = std::min(change_at, at);
  return change_at;
}

// At once, so that another member leads before the log declares the waiting commands in doubt.
void ServiceReplica::publish_stop() {
  const ServiceFault found{
      FaultCode::stalled,
      {RAFTCS_ERR_PLUGIN_FAILED,
       label() + " is unhealthy on this node: a signal has stopped its process. Continue it with "
                 "SIGCONT, or wait until the node replaces it"}};
  if (node_.set_service_fault(Owner<ServiceReplica>(), service_, found))
    node_.log_line(RAFTCS_LOG_ERROR, found.status.text());
}

void ServiceReplica::unpublish(NodeState& node, ServiceNum service) {
  auto& published = node.edit(Owner<ServiceReplica>());
  published.state_files.erase(service);
  published.digests.erase(service);
  published.catching_up.erase(service);
  published.comparing_engine.erase(service);
  published.throttled.erase(service);
  published.backlog_full.erase(service);
  node.set_service_fault(Owner<ServiceReplica>(), service, std::nullopt);
}

}  // namespace raftcs::server
