// replicas.cpp: see replicas.hpp.
#include "server/decoupled/replicas.hpp"

#include <algorithm>
#include <iterator>
#include <set>

namespace raftcs::server {
namespace {

constexpr DurationNs kSweepRetryNs = 10 * kNsPerSecond;

}  // namespace

const ServiceReplica* Replicas::find(ServiceNum service) const {
  const auto found = replicas_.find(service);
  return found == replicas_.end() ? nullptr : &found->second;
}

void Replicas::advance(ServiceNum service, ServiceReplica& replica) {
  replica.advance();
  update_totals(service, replica);
}

void Replicas::update_totals(ServiceNum service, const ServiceReplica& replica) {
  using enum ReplicaTotals::Sum;
  const CheckpointSet& checkpoints = replica.checkpoints();
  const Wishes wishes = replica.wishes();
  ReplicaTotals::Share share{.next = replica.next(), .timer = wishes.next_timer};
  share.sums[kUnproposed] = replica.has_unproposed();
  share.sums[kWantPresence] = wishes.presence;
  share.sums[kWantSnapshot] = checkpoints.wants_snapshot(false) || replica.engine_needs_snapshot();
  share.sums[kWantSnapshotForSpace] = checkpoints.wants_snapshot(true);
  if (checkpoints.has_directory()) {
    share.sums[kSuperseded] = checkpoints.has_superseded();
    share.sums[kSupersededBytes] = checkpoints.superseded_bytes();
    share.sums[kBacklogBytes] = replica.backlog().bytes();
    share.sums[kDueBytes] = checkpoints.directory_due_bytes();
    if (const auto state = node_.state_files.find(service);
        state != node_.state_files.end() && state->second.kind == files::CheckpointKind::directory)
      share.sums[kDirectoryBytes] = state->second.bytes;
  }
  totals_.set(service, share);
}

// --- events -------------------------------------------------------------------------------------

void Replicas::start(const rsm::Beginning& from) {
  const auto [found, is_new] = replicas_.try_emplace(from.service, context_, from);
  ServiceReplica& replica = found->second;
  if (!is_new) replica.reset(from);
  for (const auto& [holder, oldest] : pins_)
    if (oldest.contains(from.service)) replica.checkpoints().pin(holder, oldest.at(from.service));
  advance(from.service, replica);
}

void Replicas::drop(ServiceNum service) {
  const ServiceReplica* replica = find(service);
  if (replica == nullptr) return;
  if (replica->checkpoints().has_directory()) node_.out.apply.push_back(ApplyBacklogLimit{service});
  replicas_.erase(service);
  totals_.erase(service);
  check_snapshot_references();
  ServiceReplica::unpublish(node_, service);
  read_fences_.erase(service);
  context_.lags.forget(service);
  early().forget(service);
  node_.out.apart.push_back({service, DiscardInstance{++context_.epoch, true}});
}

void Replicas::sweep_dropped() {
  std::set<ServiceNum> there{ServiceNum()};  // a trial may be running under this number
  for (const auto& [name, info] : node_.services) there.insert(info.num);
  node_.out.snapshot.push_back(FilesSweep{there, false, ServiceNum(node_.services_made)});
}

void Replicas::swept(FilesSwept outcome) {
  if (outcome == FilesSwept::has_more_trash) node_.out.snapshot.push_back(FilesSweep{{}, true});
  if (outcome == FilesSwept::failed)
    sweep_again_at_ = std::min(sweep_again_at_, node_.now + kSweepRetryNs);
}

void Replicas::restored(const std::vector<rsm::Beginning>& services, uint64_t services_made) {
  std::set<ServiceNum> there;
  for (const rsm::Beginning& each : services) there.insert(each.service);
  for (auto next = replicas_.begin(); next != replicas_.end();)
    if (const ServiceNum service = (next++)->first; !there.contains(service)) drop(service);
  node_.out.snapshot.push_back(FilesSweep{there, false, ServiceNum(services_made)});
  early().forget();
  condemned_ = {};
  pins_.erase(Pin::node_snapshot);
  pins_.erase(Pin::next_snapshot);
  for (const rsm::Beginning& each : services) {
    pins_[Pin::node_snapshot][each.service] = each.at;
    start(each);
    for (const raft::Entry& entry : each.work)
      if (entry.index > each.answered)
        early().given(each.service, entry, {}, entry.index <= each.early_until);
  }
  snapshot_backlog_bytes_ = directory_backlogs().bytes;
  check_snapshot_references();
}

void Replicas::applied(const ApplyDone& done) {
  if (replicas_.empty() && done.output.work.empty() && !done.restored) return;
  if (done.restored) restored(done.restored->beginnings, done.restored->services_made);
  std::map<ServiceNum, std::vector<rsm::BacklogEntry>> work;
  for (const rsm::Work& each : done.output.work) {
    if (!replicas_.contains(each.service)) start({each.service, {}, {}, {}, {}});
    work[each.service].push_back(each.entry);
    if (!each.askers.empty())
      early().given(each.service, each.entry, each.askers, each.early_replies);
  }
  for (auto& each : work)
    deliver(each.first, [&](ServiceReplica& r) { r.committed(std::move(each.second)); });
  for (const auto& each : done.backlog_writes)
    deliver(each.first, [&](ServiceReplica& r) { r.backlog_written(each.second); });
  for (const rsm::AnswersTaken& taken : done.output.answers_taken) {
    early().taken(taken);
    deliver(taken.service, [&](ServiceReplica& r) { r.logged(taken); });
  }
  for (const ServiceNum service : done.output.refusals_in_vain)
    deliver(service, [](ServiceReplica& r) { r.skip_ended(); });
  ask(done.apart_queries);
  for (const rsm::ServiceDropped& dropped : done.output.services_dropped) drop(dropped.num);
}

void Replicas::executed(ServiceNum service, ServiceDone& done) {
  if (done.is_stopped)
    return deliver(service, [&](ServiceReplica& r) {
      if (r.epoch() == done.epoch) r.set_stopped(*done.is_stopped);
    });
  if (done.has_trash) swept(FilesSwept::has_more_trash);
  if (!done.deletion.is_ok()) swept(FilesSwept::failed);
  const auto found = replicas_.find(service);
  const bool is_current = found != replicas_.end() && found->second.epoch() == done.epoch;
  if (is_current) found->second.executed(done);
  screen(done.queries);  // they ran before the failure
  if (is_current && done.failure) found->second.failed(*done.failure);
  if (is_current) advance(service, found->second);
  if (!is_current) done.files_lost = files::Lost::no;
  if (!done.unanswered.empty()) retry_or_refuse(service, done);
}

void Replicas::retry_or_refuse(ServiceNum service, ServiceDone& done) {
  const ServiceReplica* replica = find(service);
  if (replica != nullptr && replica->has_instance()) return ask(std::move(done.unanswered));
  rsm::QueryResult refusal;
  refusal.status = {RAFTCS_ERR_BUSY, "the service is being dropped"};
  if (replica != nullptr) {
    const ServiceFault fault = replica->fault().value();
    const bool is_repairable =
        (fault.needs_files() && !node_.is_alone()) || replica->is_changing_engine();
    refusal.status = {is_repairable ? RAFTCS_ERR_BUSY : RAFTCS_ERR_PLUGIN_FAILED,
                      fault.status.text()};
  }
  for (QueryItem& item : done.unanswered) done.queries.push_back({std::move(item), refusal, {}});
}

void Replicas::ask(std::vector<QueryItem> items) {
  std::map<ServiceNum, std::vector<QueryItem>> queries;
  for (QueryItem& item : items) {
    item.log_time = node_.applied_time;
    queries[item.service].push_back(std::move(item));
  }
  for (auto& [service, batch] : queries)
    node_.out.apart.push_back({service, ApplyQueries{std::move(batch)}});
}

void Replicas::ask_at_once() {
  if (replicas_.empty() || node_.applied < node_.raft.commit_index()) return;
  std::vector<QueryItem> direct;
  std::erase_if(node_.out.apply, [&](ApplyJob& job) {
    auto* queries = std::get_if<ApplyQueries>(&job);
    if (queries == nullptr) return false;
    std::vector<QueryItem>& items = queries->items;
    const auto first = std::stable_partition(
        items.begin(), items.end(), [this](const auto& item) { return !find(item.service); });
    std::move(first, items.end(), std::back_inserter(direct));
    items.erase(first, items.end());
    return items.empty();
  });
  ask(std::move(direct));
}

void Replicas::checkpoint_written(CheckpointWritten&& written) {
  deliver(written.service, [&](ServiceReplica& r) { r.checkpoint_written(std::move(written)); });
}

void Replicas::dissent_received(NodeId from, const wire::PeerDissent& dissent) {
  deliver(dissent.service, [&](ServiceReplica& r) { r.dissent_received(from, dissent); });
}

void Replicas::condemn(ServiceNum service, Index at) {
  if (service == condemned_) return;
  deliver(std::exchange(condemned_, service), [](ServiceReplica& r) { r.set_condemned({}); });
  deliver(service, [&](ServiceReplica& r) { r.set_condemned(at); });
}

void Replicas::save_lags_at(NodeId follower, const wire::PeerContact& contact, Mono now) {
  const ServiceNum service = context_.lags.on_report(follower, contact, now);
  if (context_.lags.max_backlog_bytes(service, now) == 0)
    deliver(service, [](ServiceReplica& r) { r.followers_caught_up(); });
}

void Replicas::began_serving() {
  for (auto& [service, replica] : replicas_) {
    replica.began_serving();
    update_totals(service, replica);
  }
}

// A leader may stop serving for a while, as when it waits for a plugin.
void Replicas::turn() {
  if (totals_[ReplicaTotals::kUnproposed] == 0 || !node_.serving()) return;
  for (auto& [service, replica] : replicas_) {
    if (!replica.has_unproposed()) continue;
    replica.propose_replies();
    if (!replica.has_unproposed()) update_totals(service, replica);
  }
}

void Replicas::tick() {
  for (auto& [service, replica] : replicas_) advance(service, replica);
  if (node_.now < sweep_again_at_) return;
  sweep_again_at_ = Mono::never();
  sweep_dropped();
  node_.out.snapshot.push_back(FilesSweep{{}, true});
}

bool Replicas::is_any_behind() const {
  return std::ranges::any_of(replicas_, [](const auto& each) { return each.second.is_behind(); });
}

Wishes Replicas::with(Wishes others) const {
  return {std::min(others.next_timer, totals_.timer()),
          others.presence || totals_[ReplicaTotals::kWantPresence] != 0};
}

// --- node snapshots and other pins --------------------------------------------------------------

void Replicas::pin(Pin holder, std::map<ServiceNum, Index> oldest) {
  if (pins_[holder] == oldest) return;
  for (auto& [service, replica] : replicas_) {
    replica.checkpoints().unpin(holder);
    if (oldest.contains(service)) replica.checkpoints().pin(holder, oldest.at(service));
    advance(service, replica);
  }
  pins_[holder] = std::move(oldest);
}

void Replicas::hold(std::map<ServiceNum, std::set<Index>> checkpoints) {
  if (context_.held == checkpoints) return;
  context_.held = std::move(checkpoints);
  for (auto& [service, replica] : replicas_)
    if (replica.checkpoints().directory()) advance(service, replica);
}

void Replicas::snapshot_begins(const std::map<ServiceNum, Index>& checkpoints) {
  next_snapshot_backlog_bytes_ = directory_backlogs().bytes;
  pin(Pin::next_snapshot, checkpoints);
}

void Replicas::snapshot_written() {
  snapshot_backlog_bytes_ = next_snapshot_backlog_bytes_;
  if (auto next = pins_.extract(Pin::next_snapshot))
    pins_[Pin::node_snapshot] = std::move(next.mapped());
  check_snapshot_references();
  for (auto& [service, replica] : replicas_) replica.checkpoints().snapshot_written();
  tick();
}

bool Replicas::wants_snapshot() const {
  return has_dropped_from_snapshot_ || totals_[ReplicaTotals::kWantSnapshot] != 0 ||
         (node_.has(Trouble::no_space) && totals_[ReplicaTotals::kWantSnapshotForSpace] != 0);
}

// No other member can install a snapshot that references the files of a dropped service.
void Replicas::check_snapshot_references() {
  const auto last = pins_.find(Pin::node_snapshot);
  has_dropped_from_snapshot_ =
      last != pins_.end() && std::ranges::any_of(last->second, [this](const auto& pinned) {
        return pinned.second && !replicas_.contains(pinned.first);
      });
}

DirectoryBacklogs Replicas::directory_backlogs() const {
  return {.bytes = totals_[ReplicaTotals::kBacklogBytes],
          .in_snapshot_bytes = snapshot_backlog_bytes_,
          .due_bytes = totals_[ReplicaTotals::kDueBytes],
          .has_superseded = totals_[ReplicaTotals::kSuperseded] != 0,
          .superseded_bytes = totals_[ReplicaTotals::kSupersededBytes]};
}

// --- libraries of plugins -----------------------------------------------------------------------

void Replicas::leader_runs(const std::string& type, const plugin::Edition& leaders) {
  context_.leaders_plugins[type] = leaders;
  const std::string own = context_.plugin_file(type).version;
  for (const auto& [name, service] : node_.services) {
    const ServiceReplica* replica = find(service.num);
    if (service.type != type || replica == nullptr) continue;
    const uint32_t version = service.apply_version;
    const plugin::Edition here{own, version};
    if (replica->phase() == ReplicaPhase::halted ||
        plugin::libraries_differ(library_of(here, version), library_of(leaders, version)))
      restart(service.num);
  }
}

void Replicas::hold_checkpoints(bool on) {
  if (std::exchange(context_.holds_checkpoints, on) != on) tick();
}

std::string Replicas::plugin_of(const std::string& type) const {
  for (const auto& [service, replica] : replicas_)
    if (replica.type() == type && replica.fault()) return {};
  const std::string version = context_.plugin_file(type).version;
  return plugin::names_library(version) ? version : std::string();
}

// --- checkpoints on request ---------------------------------------------------------------------

// Timers and session hooks must not use an engine, so another one can replay them.
Index Replicas::last_change(const ServiceReplica& replica, Cover cover) {
  const bool has_hooks = cover == Cover::all_entries && !replica.uses_engine();
  return has_hooks ? replica.backlog().last() : replica.backlog().last_command();
}

bool Replicas::checkpoint(Index index, Cover cover, Mono begun, DurationNs copy_ns_max) {
  bool is_pending = false;
  for (const auto& [service, replica] : replicas_) {
    const Index needed = std::min(index, last_change(replica, cover));
    const Index executed_to = replica.backlog().applied();
    if (begins_at(service) >= needed || replica.fault() ||
        replica.checkpoints().has_failed_since(begun))
      continue;
    // An engine that links most of its files is quick the second time.
    const auto& directory = replica.checkpoints().directory();
    if (directory && directory->copied_bytes > directory->bytes / 2 &&
        replica.checkpoints().took_ns() > copy_ns_max)
      continue;
    // Only a leader can commit the replies, or confirm the library.
    if (!node_.view.leader &&
        (context_.holds_checkpoints || !replica.replies().is_settled(executed_to)))
      continue;
    if (executed_to >= needed) (void)checkpoint_covering(service, needed);
    is_pending = true;
  }
  return is_pending;
}

std::vector<std::string> Replicas::need_replay(const std::map<ServiceNum, Index>& checkpoints,
                                               Index last) const {
  std::vector<std::string> names;
  for (const auto& [service, at] : checkpoints) {
    const ServiceReplica* replica = find(service);
    if (replica == nullptr || replica->backlog().last_command() <= at) continue;
    // A later checkpoint has taken its commands out of the backlog.
    if (begins_at(service) > at || replica->backlog().last_command_before(last.next()) > at)
      names.push_back(context_.info(service).name);
  }
  return names;
}

bool Replicas::may_shorten_replay() const {
  const bool has_unapplied = node_.applied < node_.raft.last_index();
  for (const auto& [service, replica] : replicas_) {
    const Index in_snapshot = replica.checkpoints().in_snapshot();
    if (begins_at(service) > in_snapshot) return true;
    const Index last = std::max(last_change(replica, Cover::all_entries), begins_at(service));
    if (last && (last > in_snapshot || has_unapplied) && !replica.fault()) return true;
  }
  return false;
}

// --- state files --------------------------------------------------------------------------------

Result<Index> Replicas::given(ServiceNum service) const {
  const ServiceReplica* replica = find(service);
  if (replica == nullptr)
    return Status(RAFTCS_ERR_BAD_STATE,
                  "service '" + context_.info(service).name + "' has no state files");
  if (const auto state = node_.state_files.find(service);
      state != node_.state_files.end() && state->second.kind == files::CheckpointKind::directory)
    return Status(RAFTCS_ERR_BAD_STATE, "service '" + context_.info(service).name +
                                            "' has its own directory, and no state files");
  if (const auto fault = replica->fault()) return fault->status;
  return replica->backlog().last();
}

Index Replicas::begins_at(ServiceNum service) const {
  const ServiceReplica* replica = find(service);
  return replica == nullptr ? Index() : replica->checkpoints().latest().at;
}

files::CheckpointId Replicas::latest_id(ServiceNum service) const {
  const ServiceReplica* replica = find(service);
  if (replica == nullptr) return {};
  const auto& directory = replica->checkpoints().directory();
  return {begins_at(service).value, directory ? directory->id.manifest : 0};
}

std::map<ServiceNum, Index> Replicas::staying() const {
  std::map<ServiceNum, Index> latest;
  for (const auto& [service, replica] : replicas_)
    if (replica.phase() != ReplicaPhase::fetching_files) latest[service] = begins_at(service);
  return latest;
}

std::optional<Checkpoint> Replicas::checkpoint_covering(ServiceNum service, Index at) {
  const ServiceReplica* replica = find(service);
  if (replica == nullptr) return std::nullopt;
  // A failed call or a bad page leaves the rest of the checkpoint usable.
  if (const auto fault = replica->fault())
    if (fault->code == FaultCode::diverged || fault->code == FaultCode::plugin_unavailable ||
        fault->code == FaultCode::files_in_transfer || fault->code == FaultCode::files_missing)
      return std::nullopt;
  const Checkpoint& latest = replica->checkpoints().latest();
  if (latest.at >= at && !latest.base.empty()) return latest;
  deliver(service, [](ServiceReplica& r) { r.checkpoints().request(); });
  return std::nullopt;
}

bool Replicas::may_be_merged(ServiceNum service, Index at) const {
  const ServiceReplica* replica = find(service);
  return replica != nullptr && replica->checkpoints().in_snapshot() > at;
}

void Replicas::set_corruption(ServiceNum service, const Status& found) {
  deliver(service, [&](ServiceReplica& r) { r.set_corruption(found); });
}

void Replicas::restart(ServiceNum service) {
  deliver(service, [](ServiceReplica& r) { r.restart(); });
}

void Replicas::begin_file_fetch(ServiceNum service) {
  deliver(service, [](ServiceReplica& r) { r.begin_fetch(); });
}

void Replicas::end_file_fetch(ServiceNum service) {
  deliver(service, [](ServiceReplica& r) { r.end_fetch(); });
}

void Replicas::took_files(ServiceNum service, Index at, Bytes base) {
  deliver(service, [&](ServiceReplica& r) {
    r.adopt({at, std::move(base)}, true);
    r.end_fetch();
  });
}

std::vector<ServiceNum> Replicas::overflowing() const {
  std::vector<ServiceNum> services;
  for (const auto& [service, unhealthy] : node_.service_faults)
    if (find(service) != nullptr && find(service)->overflows()) services.push_back(service);
  return services;
}

bool Replicas::has_much_waiting(ServiceNum service) const {
  const ServiceReplica* replica = find(service);
  return replica && replica->checkpoints().entry_bytes() > node_.options.bounds.waiting_work_bytes;
}

void Replicas::begin_later(ServiceNum service, const Checkpoint& checkpoint) {
  if (checkpoint.at > begins_at(service))
    deliver(service, [&](ServiceReplica& r) { r.adopt(checkpoint, false); });
}

// --- skipping commands --------------------------------------------------------------------------

Status Replicas::check_skip(ServiceNum service, Index entry) const {
  if (const ServiceReplica* replica = find(service)) return replica->check_skip(entry);
  return {RAFTCS_ERR_NOT_FOUND,
          "there is no decoupled service '" + context_.info(service).name + "'"};
}

void Replicas::propose_skip(ServiceNum service, Index entry) {
  deliver(service, [&](ServiceReplica& r) { r.propose_skip(entry); });
}

// The log at the start cannot tell, because a member applies entries before it has stored them.
bool Replicas::was_committed_since_start(Index entry) const {
  return (node_.first_read_index && entry > *node_.first_read_index) ||
         (node_.serving() && entry > node_.view.serve_after);
}

wire::PeerSkip::Kind Replicas::fence_reads(ServiceNum service, Index entry) {
  ReadFence& fence = *read_fence(service);
  if (fence.has_passed(entry)) return wire::PeerSkip::Kind::read;
  if (!was_committed_since_start(entry)) return wire::PeerSkip::Kind::restarted;
  fence.raise(entry);
  return fence.has_passed(entry) ? wire::PeerSkip::Kind::read : wire::PeerSkip::Kind::unread;
}

const std::shared_ptr<ReadFence>& Replicas::read_fence(ServiceNum service) {
  std::shared_ptr<ReadFence>& fence = read_fences_[service];
  if (fence != nullptr) return fence;
  fence = std::make_shared<ReadFence>();
  if (const CallWatch* calls = node_.environment.calls) fence->raise(calls->stored_fence(service));
  return fence;
}

void Replicas::instance_released(ServiceNum service) {
  if (find(service) != nullptr) return node_.out.apart.push_back({service, PruneCheckpoints{}});
  sweep_dropped();
}

void Replicas::screen(std::vector<QueryDone>& queries) {
  for (QueryDone& query : queries) {
    const ServiceReplica* replica = find(query.item.service);
    if (replica == nullptr) continue;
    // A query that fails on a healthy replica fails on the leader too. And a client that reads from
    // only this member would repeat it here.
    if (query.result.status.code() == RAFTCS_ERR_PLUGIN_FAILED &&
        !(query.item.may_move && node_.service_faults.contains(query.item.service)))
      query.item.elsewhere = false;
    if (!query.result.status.is_ok()) continue;
    if (query.item.epoch != replica->epoch() || query.applied < replica->engine_changed_at() ||
        !read_fence(query.item.service)->pass(query.applied, replica->logged_replies()))
      query.result.status = {RAFTCS_ERR_BUSY, "the service is recovering; retry the query"};
  }
}

}  // namespace raftcs::server
