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

// What may be wrong, the least first: the worst is what health says.
enum class Trouble : uint8_t {
  leaderless,     // for long
  slow_service,   // it holds up the others on the common lane
  slow_disk,      // beside those of others
  other_cluster,  // one of the two is in the list of the other
  standing,       // no member, or refused by the others
  no_newcomers,   // nobody else can connect
  nameless,       // came to a cluster that was founded already, and does not vote yet
  contradicted,   // somebody leads by another history
  lost_end,       // the log had lost its end at the start
  table_service,  // it serves, but has a fault that is a warning
  changed_code,   // has replayed commands after a crash (upkeep/code_changes.hpp)
  service,        // one that runs apart does not get on
  no_snapshot,    // a service refuses it, or none can be taken and the log is very long
  no_space,       // little disk space is left
  damaged,        // the disk is, and what is being done
  quarantined,    // the state of this node is wrong
  diverged,       // the states of the members differ, and nobody knows who is right
  stalled,        // the state machine has been in one call for long
  halted,         // the apply lane stands at an entry
  failed,         // final: storage
};
constexpr size_t kTroubles = 20;

constexpr uint64_t kRetrySoonMs = 20;  // an election or the first apply is under way
// What a member says of itself to the leader, as long as it is so; who is silent for longer has
// nothing to say.
constexpr DurationNs kSayAgainNs = kNsPerSecond;
constexpr DurationNs kSaidForNs = 3 * kSayAgainNs;

struct Counters {
  uint64_t requests = 0, queries = 0, replies = 0, pushes = 0;
  uint64_t malformed_client = 0, malformed_peer = 0, foreign_peer = 0;
  uint64_t too_large = 0, no_space = 0, sessions_limit = 0, admin_busy = 0, connections_refused = 0;
  uint64_t keys_refused = 0;  // at the door; what a key may not do is counted by Access
  uint64_t sessions_expired = 0, entries_applied = 0, entries_read = 0, dropped_frames = 0;
  uint64_t pushes_dropped = 0, push_resets = 0, ticks = 0;
  uint64_t relayed_bytes = 0;   // between clients here and the leader
  uint64_t leader_changes = 0;  // another one than before, also when there was none between
};

// How long what ended here took.
struct Timings {
  Histogram commands, queries;  // from being let in to the answer
  Histogram log_writes;         // written and synced, all that waited at once
  Histogram applies;            // likewise, by the state machines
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
  // Told by update_health().
  void set(Trouble trouble, Status status = {}) {
    troubles_[static_cast<size_t>(trouble)] = std::move(status);
  }
  // Returns whether that is a change.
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
  bool serving() const;
  // Clients may ask for a first service before it is there.
  bool makes_service(const std::string& name) const {
    return serving() && (first_services.contains(name) || first_apart.contains(name));
  }
  bool makes_services() const {
    return serving() && (!first_services.empty() || (!first_apart.empty() && now < first_apart_by));
  }
  bool leads() const { return view.role == raft::Role::leader; }
  bool is_restoring() const { return applied < restoring_to; }
  // The data was damaged, and the cluster does not know the disk yet (members/healing.hpp).
  bool is_healing() const { return environment.healing && !raft.disk_is_named(); }
  // Not OK: the apply lane does not get on, and why (upkeep/stall_detector.hpp).
  const Status& standstill() const;
  // It drains, its state is wrong or its apply lane stands or restores a snapshot.
  bool should_not_lead() const;
  // Its state of that service is known to differ from the cluster's.
  bool is_wrong(ServiceNum service) const;

  const raft::Member* self() const;
  // This node, and the peers that answer it.
  std::set<NodeId> members_up() const;
  wire::LeaderHint leader_hint() const;
  std::vector<wire::MemberInfo> member_infos() const;
  std::vector<NodeId> peers_with_state() const;  // the other members, except witnesses
  wire::PeerEnvelope envelope(NodeId to) const {
    return {identity.cluster, identity.node, to, identity.incarnation};
  }
  void send_contact(NodeId link, NodeId to, const wire::PeerContact& contact);

  // Does the member have disk space, as far as is known?
  bool has_space(NodeId id, Mono now) const;
  bool majority_has_space(Mono now) const;
  // Did it say so (members/leader_priority.hpp)?
  bool is_second_choice(NodeId id, Mono at) const { return faulty_services_of(id, at) != 0; }
  uint64_t faulty_services_of(NodeId id, Mono now) const;  // the maximum if it gave no number
  bool is_alone() const { return view.members.members.size() < 2; }

  const Options options;
  const storage::Identity identity;
  const NodeEnvironment environment;
  const wire::Limits wire_limits;

  // Used by every part.
  raft::Node raft;
  NodeEffects out;
  Counters counters;
  Timings timings;
  Access access;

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
  const rsm::NamesInfo& names = fields_.names;
  const bool& finished = fields_.finished;
  const Place& own = fields_.own;
  const std::map<NodeId, Mono>& little_space = fields_.little_space;
  const SecondChoiceReports& second_choices = fields_.second_choices;
  const bool& draining = fields_.draining;
  const bool& stopping = fields_.stopping;
  const Mono& serving_since = fields_.serving_since;
  const Mono& attentive_since = fields_.attentive_since;
  const ServicesByName& services = fields_.services;
  const bool& services_changed = fields_.services_changed;
  const uint64_t& services_made = fields_.services_made;
  const ServiceNameSet& first_services = fields_.first_services;
  const ServiceNameSet& first_apart = fields_.first_apart;
  const Mono& first_apart_by = fields_.first_apart_by;
  const uint32_t& cluster_level = fields_.cluster_level;
  const std::map<ServiceNum, FilesState>& state_files = fields_.state_files;
  const DigestsByService& digests = fields_.digests;
  const std::set<ServiceNum>& catching_up = fields_.catching_up;
  const std::set<ServiceNum>& throttled = fields_.throttled;
  const std::set<ServiceNum>& backlog_full = fields_.backlog_full;
  const Mono& paused_until = fields_.paused_until;
  const Index& snapshot_index = fields_.snapshot_index;
  const ReplayTime& replay = fields_.replay;
  const Index& restoring_to = fields_.restoring_to;
  const std::set<NodeId>& out_of_service = fields_.out_of_service;
};

// Why an operation of the level cannot be proposed yet; OK: it can.
Status check_level(const NodeState& node, uint32_t level);

}  // namespace raftcs::server
