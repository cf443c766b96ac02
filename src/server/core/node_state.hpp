// node_state.hpp: state shared by a node's components: identity, options, consensus and requested
// effects.
//
// Each component owns its state and receives NodeState and its dependencies. Data needed by several
// folders is here: the cluster view, this node's faults and the other members' status reports.
//
// Threads: none.
#pragma once

#include <array>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "rsm/ops.hpp"
#include "server/core/access.hpp"
#include "server/core/effects.hpp"
#include "server/core/histogram.hpp"
#include "server/core/node_fields.hpp"
#include "server/core/options.hpp"
#include "wire/codec.hpp"

namespace raftcs::server {

// Health conditions in ascending order of severity. `health` reports the most severe one.
enum class Trouble : uint8_t {
  leaderless,        // there has been no leader for a long time
  overload,          // calls keep failing because they cannot start in time
  slow_service,      // an inline service delays the others on the apply thread
  slow_disk,         // the disk is much slower than those of other members
  other_cluster,     // this cluster or another one lists an address of the other
  copied,            // a refused copy of a member keeps sending (members/copies.hpp)
  standing,          // this node is not a member, or the other members reject it
  no_newcomers,      // no new connections can be accepted
  nameless,          // this node started after the bootstrap, and does not vote yet
  bootstrap,         // a new cluster waits for its initial members
  key_files,         // the last reload of the keys and the allow list has failed
  contradicted,      // another node leads with a conflicting history
  lost_end,          // the end of the log was missing at startup
  lost_entries,      // this node lacks entries that it has acknowledged
  failing_calls,     // all recent calls of a method have failed
  plugin_file,       // a plugin that the node started with does not load
  table_service,     // a table service serves, but has a warning
  table_quota,       // the tables are near their memory quota
  idempotency_keys,  // they are near their limit
  reply_cache,       // the cached replies of all sessions have reached their limit
  low_memory,        // this node is near a memory limit
  slow_readers,      // scans, exports or copies keep memory that is running short
  slow_snapshot,     // applying waits for a snapshot, which would use up the memory
  upgrade_pending,   // a service lacks a capability that its code declares
  changed_code,      // has replayed commands after a crash (upkeep/code_changes.hpp)
  service,           // a decoupled or table service is unhealthy
  no_snapshot,       // a service refuses snapshots, or none is possible and the log is very long
  no_space,          // little disk space is left
  old_members,       // too few voters support rsm::kLevelFloor (services/level_floor.hpp)
  damaged,           // data on the disk is corrupt; the text describes the repair
  quarantined,       // this node's state has diverged from the majority's
  diverged,          // the members' states differ, and it is unknown which is correct
  stalled,           // the state machine has been in one call for long
  halted,            // the apply thread has halted at an entry
  failed,            // this node is out of service: its storage has failed, or it is a duplicate
  copy,              // another process runs as this member (members/copies.hpp)
  second_cluster,    // this node has bootstrapped a cluster, but is a member of another
};
constexpr size_t kTroubles = 37;

constexpr uint64_t kRetrySoonMs = 20;  // during an election or the leader's first apply
// A member repeats a status report at the first interval while the condition lasts. The receiver
// discards a report that was not repeated within the second.
constexpr DurationNs kReportIntervalNs = kNsPerSecond;
constexpr DurationNs kReportLifetimeNs = 3 * kReportIntervalNs;

struct Counters {
  uint64_t requests = 0, queries = 0, replies = 0, pushes = 0;
  uint64_t malformed_client = 0, malformed_peer = 0, foreign_peer = 0;
  uint64_t too_large = 0, no_space = 0, sessions_limit = 0, admin_busy = 0, connections_refused = 0;
  uint64_t calls_shed = 0;    // here, or by clients that have reported it
  uint64_t keys_refused = 0;  // at connection time; Access counts denied requests
  uint64_t sessions_expired = 0, entries_applied = 0, entries_read = 0, dropped_frames = 0;
  uint64_t pushes_dropped = 0, push_resets = 0, ticks = 0;
  uint64_t relayed_bytes = 0;   // between clients here and the leader
  uint64_t leader_changes = 0;  // counts a new leader even if there was no leaderless period
  uint64_t lease_reads = 0;     // a follower's request counts as one
};

// The durations of operations that completed on this node.
struct Timings {
  Histogram commands, queries;  // from admission to the reply
  Histogram log_writes;         // to write and sync one batch
  Histogram applies;            // to apply one batch
  Histogram snapshots;          // written by this node
};

struct NodeState {
  NodeState(const Options& options, const storage::Identity& identity, const raft::BootImage& image,
            const NodeEnvironment& environment, Mono now);
  NodeState(const NodeState&) = delete;  // it holds references to itself
  NodeState& operator=(const NodeState&) = delete;

  template <class Class>
  FieldsOf<Class>& edit(Owner<Class>) {
    return fields_;
  }
  void set_now(Owner<Node>, Mono at) { now_ = at; }
  void count_replay_time(DurationNs work_ns) { fields_.replay.add(work_ns); }

  bool has(Trouble trouble) const { return !troubles_[static_cast<size_t>(trouble)].is_ok(); }
  const Status& why(Trouble trouble) const { return troubles_[static_cast<size_t>(trouble)]; }
  // The change is published by the next update_health().
  void set(Trouble trouble, Status status = {}) {
    troubles_[static_cast<size_t>(trouble)] = std::move(status);
  }
  // Also logs and publishes a change. `cleared` is the log line for a warning that has ended.
  void set_warning(Trouble trouble, const Status& warning, const char* cleared);
  // Returns whether the fault has changed.
  bool set_service_fault(Owner<ServiceReplica>, ServiceNum service,
                         const std::optional<ServiceFault>& fault) {
    return change_service_fault(service, fault);
  }
  bool set_service_fault(Owner<TableService>, ServiceNum service,
                         const std::optional<ServiceFault>& fault) {
    return change_service_fault(service, fault);
  }
  void update_health();
  void publish_state();
  void log_line(int level, std::string text);

  bool can_take_part() const { return !has(Trouble::failed) && !finished; }
  // Whether this node has left service for a reason that a restart would only hide.
  bool is_duplicate() const { return has(Trouble::copy) || has(Trouble::second_cluster); }
  // Whether the configuration has another peer address for this node than the one it announces.
  bool is_at_unrecorded_address() const;
  // Whether this node leads, and has applied all entries of earlier leaders.
  bool is_established_leader() const;
  bool serving() const { return cluster_level >= rsm::kLevelFloor && is_established_leader(); }
  // On a leader: the committed time of day may be as old as the last outage.
  bool awaits_time_of_day() const {
    return uses_time_of_day && (!time_of_day_entry || raft.commit_index() < *time_of_day_entry);
  }
  bool may_read_as_follower() const;  // with a read index from the leader
  // Whether a new cluster is still creating this initial service. Clients may already call it.
  bool is_creating_service(const std::string& name) const {
    return serving() && (first_services.contains(name) || initial_decoupled.contains(name));
  }
  bool is_creating_services() const {
    return serving() && (!first_services.empty() ||
                         (!initial_decoupled.empty() && now < initial_decoupled_deadline));
  }
  bool leads() const { return view.role == raft::Role::leader; }
  bool is_restoring() const { return applied < restoring_to; }
  // The data was corrupt, and the cluster has not yet recorded the new incarnation
  // (members/healing.hpp).
  bool is_healing() const { return environment.healing && !raft.disk_is_named(); }
  // Returns why the apply thread is halted or stalled, or OK (upkeep/stall_detector.hpp).
  const Status& standstill() const;
  bool is_draining() const { return drain != Drain::off; }
  // True if the node has diverged, is halted or stalled, is restoring a snapshot, or cannot raise
  // the feature level to its floor.
  bool is_unfit_to_lead() const;
  bool should_not_lead() const { return drain == Drain::on || is_unfit_to_lead(); }
  bool refuses_leadership() const { return should_not_lead() || has(Trouble::slow_disk); }
  // Whether this node's replica of the service is known to have diverged.
  bool has_diverged_replica(ServiceNum service) const;

  const raft::Member* self() const;
  // Returns this node and the peers that have responded recently.
  std::set<NodeId> members_up() const;
  wire::LeaderHint leader_hint() const;
  std::vector<wire::MemberInfo> member_infos() const;
  std::vector<NodeId> peers_with_state() const;  // the other members, except witnesses
  wire::PeerEnvelope envelope(NodeId to) const {
    return {identity.cluster, identity.node, to, identity.incarnation,
            wire::start_tag_of(start_id)};
  }
  void send_contact(NodeId link, NodeId to, const wire::PeerContact& contact);

  // Does the member have disk space, as far as is known?
  bool has_space(NodeId id, Mono now) const;
  bool majority_has_space(Mono now) const;
  // As the member has reported it (leadership/leader_priority.hpp).
  raft::Handicap handicap_of(NodeId id, Mono at) const;
  uint64_t unserved_services() const;  // that this node could not serve as leader
  bool is_alone() const { return view.members.members.size() < 2; }

  const Options options;
  const storage::Identity identity;
  const NodeEnvironment environment;
  const wire::Limits wire_limits;
  const Uuid start_id;  // random, to tell processes with equal data directories apart

  // Used by every part.
  raft::Node raft;
  NodeEffects out;
  Counters counters;
  Timings timings;
  Access access;
  // The cluster id that clients get. That of a second cluster would make them refuse the first.
  Uuid cluster_for_clients = identity.cluster;

 private:
  bool change_service_fault(ServiceNum service, const std::optional<ServiceFault>& fault);

  NodeFields fields_;
  Mono now_;
  std::array<Status, kTroubles> troubles_;
  Status health_;
  std::map<ServiceNum, ServiceFault> service_faults_, service_warnings_;

 public:
  const Mono& now = now_;          // of the last input
  const Status& health = health_;  // the worst condition, as last published
  const std::map<ServiceNum, ServiceFault>& service_faults = service_faults_;
  const ServiceFault* fault_or_warning(ServiceNum service) const;

  // node_fields.hpp describes these and names their owners.
  const View& view = fields_.view;
  const Index& applied = fields_.applied;
  const LogTime& applied_time = fields_.applied_time;
  const rsm::NamesInfo& names = fields_.names;
  const bool& finished = fields_.finished;
  const Place& own = fields_.own;
  const std::map<NodeId, Mono>& little_space = fields_.little_space;
  const HandicapReports& handicaps = fields_.handicaps;
  const MajorityClock& majority_clock = fields_.majority_clock;
  const Drain& drain = fields_.drain;
  const bool& stopping = fields_.stopping;
  const Mono& serving_since = fields_.serving_since;
  const Mono& attentive_since = fields_.attentive_since;
  const ServicesByName& services = fields_.services;
  const bool& services_changed = fields_.services_changed;
  const uint64_t& services_made = fields_.services_made;
  const uint64_t& services_revision = fields_.services_revision;
  const bool& uses_time_of_day = fields_.uses_time_of_day;
  const std::optional<Index>& time_of_day_entry = fields_.time_of_day_entry;
  const bool& has_unproposed_skip = fields_.has_unproposed_skip;
  const std::optional<Index>& first_read_index = fields_.first_read_index;
  const ServiceNameSet& first_services = fields_.first_services;
  const ServiceNameSet& initial_decoupled = fields_.initial_decoupled;
  const Mono& initial_decoupled_deadline = fields_.initial_decoupled_deadline;
  const uint64_t& local_share_bytes = fields_.local_share_bytes;
  const uint64_t& proposal_budget_bytes = fields_.proposal_budget_bytes;
  const uint32_t& cluster_level = fields_.cluster_level;
  const std::map<ServiceNum, FilesState>& state_files = fields_.state_files;
  const DigestsByService& digests = fields_.digests;
  const std::set<ServiceNum>& catching_up = fields_.catching_up;
  const std::set<ServiceNum>& comparing_engine = fields_.comparing_engine;
  const std::set<ServiceNum>& throttled = fields_.throttled;
  const std::set<ServiceNum>& backlog_full = fields_.backlog_full;
  const std::set<ServiceNum>& loading_code = fields_.loading_code;
  const std::set<ServiceNum>& awaiting_code = fields_.awaiting_code;
  const Mono& paused_until = fields_.paused_until;
  const Index& snapshot_index = fields_.snapshot_index;
  const ReplayTime& replay = fields_.replay;
  const uint64_t& unapplied_bytes_max = fields_.unapplied_bytes_max;
  const Index& restoring_to = fields_.restoring_to;
  const std::set<NodeId>& out_of_service = fields_.out_of_service;
};

}  // namespace raftcs::server
