// loop_iteration.cpp: completes an event-loop iteration: steps consensus, converts its output to
// worker jobs and frames, and handles gaining or losing leadership.
//
// Invariants: on loss of leadership, each accepted request that cannot complete here gets exactly
// one reply; clients are served only after an entry of the leader's own term (LDR-09).
#include <algorithm>
#include <format>

#include "server/node_impl.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kLookAgainNs = 20 * kNsPerMs;  // polls membership operations in progress

}  // namespace

NodeEffects Node::Impl::take_effects(Mono now) {
  if (node_.environment.wall_offset_ns)
    node_.raft.set_wall_offset(node_.environment.wall_offset_ns());
  sessions_.liveness.turn(now);
  node_.set_now(Owner<Node>(), now);
  if (!node_.finished) gateway_.serve_rest(now);
  stop_if_check_failed();
  if (const Status unowned = unowned_checks_.unreported(); !unowned.is_ok()) {
    node_.log_line(RAFTCS_LOG_WARNING, "in this process, but outside this node, " + unowned.text());
    unowned_checks_.set_reported();
  }
  upkeep_.throttle.step(upkeep_.snapshots.is_writing());
  checkpoints_.turn(now);
  if (checkpoints_.may_stop() && !node_.stopping) leadership_.transfer.begin_stop(now);
  if (node_.can_take_part()) {
    roles_changed(now);  // before batches are proposed in a role that has ended
    services_.levels.floor.turn();
    run_early_admin_calls(now);
    sessions_.replies.report_in_doubt();
    services_.replicas.turn();
    services_.table_services.step_commands();
    services_.deployments.answer_accepted();
    if (reads_.want_round()) reads_.refresh_time();
    sessions_.propose(now);
    begin_read_round(now);
    log_retention_.turn(services_.replicas.totals()[ReplicaTotals::kDirectoryBytes]);
    run_raft(now);
    reads_.committed();
    roles_changed(now);
    members_.drive_operations(now);
    leadership_.transfer.drive(now);
    run_raft(now);
    leadership_.slow_disk.turn(now);
    sessions_.opening.decide(now);
    upkeep_.comparison.queue_hash_request();
    services_.lists.turn();
    services_.catalog.turn();
    reads_.indexes.turn(now);
    if (operations_deadline(now) != Mono::never()) roles_changed(now);
    services_.replicas.ask_at_once();
    services_.table_services.step_queries();
  }
  operations_at_ = node_.can_take_part() ? operations_deadline(now) : Mono::never();
  if (node_.stopping && !node_.finished && leadership_.transfer.may_stop(now)) {
    sessions_.table.close_all(wire::CloseReason::shutdown);
    fail_everything({RAFTCS_ERR_CLOSED, "the server is stopping"});
    node_.edit(Owner<Node>()).finished = true;
    node_.out.stopped = true;
  }
  relays_.carrier.turn(now);
  sending_.take_frames(now);
  clients_.take_frames();
  relays_.take_frames(now);
  if (std::string refusal = node_.access.take_line(now); !refusal.empty())
    node_.log_line(RAFTCS_LOG_WARNING, std::move(refusal));
  const bool has_all = node_.identity.witness || node_.applied >= node_.raft.commit_index();
  caught_up_ = caught_up_ || (node_.view.leader && has_all);
  if (caught_up_) unused_settings_.turn();
  feed_.step(feed_.holds_jobs() && services_.replicas.is_any_behind());
  for (const ApplyJob& job : node_.out.apply)
    if (const auto* batch = std::get_if<ApplyEntries>(&job))
      code_changes_.committed(batch->entries);
  node_.out.awaits_applied = node_.leads() || !caught_up_ || !reads_.rounds.questions.empty() ||
                             feed_.holds_jobs() || checkpoints_.is_running();
  if (checks_invariants_ && node_.can_take_part()) services_.table_services.check_invariants();
  if (stop_if_check_failed()) return take_effects(now);  // collects the notices to clients
  return std::exchange(node_.out, {});
}

Mono Node::Impl::operations_deadline(Mono now) const {
  const bool has_operations = members_.has_operations() || leadership_.transfer.running();
  return has_operations ? now + kLookAgainNs : Mono::never();
}

void Node::Impl::begin_read_round(Mono now) {
  if (!sessions_.want_round() && !reads_.want_round()) return;
  if (node_.raft.membership().lease_ns != 0 && sessions_.proposals.want_round()) {
    sessions_.proposals.round_begins(++read_token_);
    node_.raft.time_round(read_token_, now);
    return begin_read_round(now);
  }
  const bool may_wait = !sessions_.want_round() && reads_.may_wait();
  const uint64_t token = ++read_token_;
  sessions_.round_begins(token);
  reads_.round_begins(token);
  node_.raft.read_index(token, now, may_wait);
}

void Node::Impl::maybe_snapshot(Mono now) {
  // A snapshot removes entries that a new member must not or cannot receive: one that only the
  // current members know to skip, or one that this disk has lost.
  const bool hides_entries = node_.raft.wants_snapshot();
  const bool is_wanted = upkeep_.scrubbing.wants_snapshot() || services_.replicas.wants_snapshot();
  upkeep_.snapshots.take_if_due(is_wanted || hides_entries, now,
                                services_.replicas.directory_backlogs());
}

// --- consensus ----------------------------------------------------------------------------------

void Node::Impl::run_raft(Mono now) {
  if (node_.raft.prepare_effects(now)) carry_out(node_.raft.take_prepared_effects());
  sessions_.proposals.committed(node_.raft.commit_index(), now);
}

void Node::Impl::carry_out(raft::Effects&& e) {
  NodeEffects& out = node_.out;
  if (e.write_seq != 0 || e.compact_to) {
    LogJob job;
    job.write_seq = e.write_seq;
    job.batch.hard_state = e.hard_state;
    job.batch.reset_log = std::move(e.reset_log);
    job.batch.truncate_from = e.truncate_from;
    job.batch.append = std::move(e.append);
    job.batch.commit = e.commit;
    job.compact_to = e.compact_to;
    out.log.push_back(std::move(job));
  }
  for (raft::Outgoing& outgoing : e.messages) sending_.send(std::move(outgoing));
  if (e.restore) {
    upkeep_.snapshots.log_restarted();
    restore(*e.restore);
  }
  if (!e.apply.empty()) {
    upkeep_.handed_to_apply_thread(e.apply, node_.now);
    services_.replicas.early().committed(e.apply);
    out.apply.push_back(ApplyEntries{std::move(e.apply)});
    if (const Status backlog = upkeep_.check_backlog(); !backlog.is_ok()) fail(backlog);
  }
  for (const raft::ReadReady& ready : e.reads_ready) {
    sessions_.round_ready(ready.token, ready.index);
    reads_.round_ready(ready);
  }
  for (const uint64_t token : e.reads_failed) {
    sessions_.round_failed(token);
    reads_.round_failed(token);
  }
  for (const auto& read : e.read_entries) out.log.emplace_back().read = ReadLog{read};
  for (auto& read : e.read_chunks)
    out.snapshot.push_back(SnapshotReadChunk{services_.transfers.shorten(read)});
  for (auto& write : e.write_chunks) services_.transfers.write_chunk(std::move(write));
}

// Requires: all earlier entries were handed to the apply thread.
void Node::Impl::restore(const raft::SnapshotMeta& snapshot) {
  upkeep_.handed_to_apply_thread(snapshot, node_.now);
}

// --- roles --------------------------------------------------------------------------------------

void Node::Impl::roles_changed(Mono now) {
  View& view = node_.edit(Owner<Node>()).view;
  const raft::Role role = node_.raft.role();
  const Term term = node_.raft.term();
  const NodeId leader = node_.raft.leader();
  const bool changed = role != view.role || term != view.term || leader != view.leader;
  // Comparing the members' addresses in every iteration would cost more than the rest of it.
  const uint64_t changes = node_.raft.membership_changes();
  const bool new_members = std::exchange(view.membership_changes, changes) != changes &&
                           !(node_.raft.membership() == view.members);
  const bool won = role == raft::Role::leader && (!node_.leads() || term != view.term);
  const bool lost = node_.leads() && (role != raft::Role::leader || term != view.term);
  if (leader && leader != view.leader) ++node_.counters.leader_changes;
  if (leader != view.leader) view.leader_since = now;
  view.role = role;
  view.term = term;
  view.leader = leader;
  if (lost) {
    view.leader_ready = served_ = false;
    lost_leadership();
  }
  if (won) members_.won(now);
  if (node_.raft.leader_ready() && !view.leader_ready) {
    view.leader_ready = true;
    view.serve_after = node_.raft.commit_index();
  }
  if (new_members) membership_changed(now);
  const NodeId contradicts = node_.raft.contradicted_by() ? node_.raft.contradicted_by()
                                                          : members_.contacts.of_another_history();
  if (static_cast<bool>(contradicts) != node_.has(Trouble::contradicted))
    history_refused(contradicts);
  if (node_.raft.lost_entry() || node_.has(Trouble::lost_entries))
    members_.standing.report_lost_entries();
  if (node_.serving() && !served_) began_serving(now);
  if (changed) members_.leader_changed(now);
  if (changed) leadership_.leader_changed(now);
  if (changed) reads_.indexes.leader_changed(now);
  if (changed) services_.leaders_plugins.look();
  if (changed) upkeep_.leader_changed(now);
  if (changed || new_members) {
    clients_.announce_topology();
    node_.publish_state();
  }
}

void Node::Impl::membership_changed(Mono now) {
  View& view = node_.edit(Owner<Node>()).view;
  members_.membership_changed(std::exchange(view.members, node_.raft.membership()), now);
  leadership_.handover.membership_changed();
  services_.quota.members_changed();
}

void Node::Impl::began_serving(Mono now) {
  served_ = true;
  sessions_.began_serving(now);
  upkeep_.began_serving(now);
  leadership_.transfer.began(now);
  members_.began_serving(now);
  clients_.announce_topology();  // the hint now names this node, so waiting clients connect
  node_.publish_state();
  services_.began_serving();
}

void Node::Impl::lost_leadership() {
  leadership_.lost();
  members_.lost_leadership();
  sessions_.lost_leadership();
  reads_.lost_leadership();
  clients_.end_calls(AnsweredBy::leader,
                     {RAFTCS_ERR_NOT_LEADER, "this node is no longer the leader"});
  services_.levels.lost();
  services_.catalog.lost_leadership();
  services_.table_services.lost_leadership();
  upkeep_.lost_leadership();
}

// Raft rejects a leader whose log contradicts the entries committed here. This node may hold the
// only copy of them, so the message must not simply advise discarding its data.
void Node::Impl::history_refused(NodeId by) {
  node_.set(Trouble::contradicted);
  if (by) {
    upkeep_.comparison.forget();
    node_.set(Trouble::contradicted,
              {RAFTCS_ERR_NOT_MEMBER,
               "this node has committed entries, up to " + to_string(node_.raft.commit_index()) +
                   ", that the others never had: node " + to_string(by) +
                   " belongs to a cluster that was bootstrapped again without them, and its log "
                   "contradicts what is committed here. Nothing here was changed. To keep this "
                   "data: stop the others, raftcs force-new-cluster --data " +
                   node_.options.data_dir +
                   ", start this node and let the others join with empty directories. To continue "
                   "with theirs: move this directory away, and start with an empty one"});
    node_.log_line(RAFTCS_LOG_ERROR, node_.why(Trouble::contradicted).text());
  }
  node_.update_health();
}

// --- failure and shutdown -----------------------------------------------------------------------

void Node::Impl::end_what_waits_for_lane(const Status& status) {
  clients_.end_calls(AnsweredBy::apply_lane, status);
  // An apply thread that has only halted still scans for plugins, because it may be waiting for
  // one. A stalled one cannot, so the plugin lists are answered here.
  if (node_.has(Trouble::stalled)) services_.catalog.answer_lists();
}

// Fails every accepted request, session creation, query and admin call that is still pending.
void Node::Impl::fail_everything(const Status& status) {
  leadership_.transfer.answer_drains(status);
  lost_leadership();
  sessions_.refuse_rounds();
  reads_.rounds.refuse_rounds();
  members_.changes.stop(status);
  leadership_.transfer.end_transfer(status);
  clients_.end_calls(AnsweredBy::node, status);
  services_.offers.stop(node_.now);
}

// Returns whether this call took the node out of service.
bool Node::Impl::stop_if_check_failed() {
  const Status check = current_check_status();
  if (check.is_ok() || node_.has(Trouble::failed)) return false;
  discard_output(check);
  leave_service(check);
  return true;
}

// Anything that this iteration has produced may be a consequence of the failed check. Jobs of
// services and snapshots stay, because they cannot write and later jobs depend on them.
void Node::Impl::discard_output(const Status& why) {
  NodeEffects& out = node_.out;
  clients_.take_frames();
  out.client_frames.clear();
  out.peer_frames.clear();
  out.log.clear();
  out.apply.clear();
  for (NodeEffects::LocalReply& reply : out.local_replies) reply.result = {why, {}};
}

// After a failed check, a storage error is only its consequence.
void Node::Impl::fail(const Status& status) {
  if (!stop_if_check_failed()) leave_service(status);
}

void Node::Impl::leave_as_duplicate(Trouble trouble, const Status& status) {
  node_.set(trouble, status);
  leave_service(status);
  clients_.announce_topology();
}

void Node::Impl::leave_service(const Status& status) {
  node_.set(Trouble::failed, status);
  node_.log_line(RAFTCS_LOG_ERROR,
                 std::format("this node is out of service{}: {}",
                             node_.is_duplicate() ? "" : " until it is restarted", status.text()));
  sending_.drop_all();
  members_.fail();
  upkeep_.fail();
  View& view = node_.edit(Owner<Node>()).view;
  view.leader_ready = false;
  fail_everything(status);
  view.role = raft::Role::follower;
  view.leader = NodeId();
  node_.update_health();  // publishes the fault together with the new role
}

}  // namespace raftcs::server
