// node_fields.hpp: the mutable fields of NodeState, grouped by the class that owns them.
//
// Every part of a node reads them through NodeState's const references. Writing goes through
// NodeState::edit(), which takes a key that only the owner can construct.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "raft/ranking.hpp"
#include "rsm/ops.hpp"
#include "server/core/effects.hpp"
#include "server/core/majority_clock.hpp"
#include "server/core/options.hpp"
#include "server/core/replay_time.hpp"
#include "wire/codec.hpp"

namespace raftcs::server {

class Checkpoints;
class Clocks;
class Comparison;
class Contacts;
class LeadershipTransfer;
class Levels;
class Liveness;
class MemoryQuota;
class Node;
class Proposals;
class ReadIndexes;
class ServiceChanges;
class ServiceReplica;
class Services;
class Snapshots;
class SnapshotThrottle;
class StallDetector;
class TableService;

template <class Class>
class Owner {
  friend Class;
  friend struct TestOwner;  // lets a unit test stand in for the parts that it omits
  Owner() = default;
};

// The leader and the membership, captured together at the end of an event-loop iteration. The Raft
// state may be newer, because a frame of the current iteration may have changed it.
struct View {
  raft::Role role = raft::Role::follower;
  Term term;
  NodeId leader;
  Mono leader_since;
  raft::Membership members;
  uint64_t membership_changes = 0;
  bool leader_ready = false;
  Index serve_after;  // serve once applied up to here
};

using ServicesByName = std::map<std::string, rsm::ServiceInfo, std::less<>>;
using ServiceNameSet = std::set<std::string, std::less<>>;
using DigestsByService = std::map<ServiceNum, std::vector<wire::ServiceDigest>>;

struct HandicapReport {
  Mono received_at;
  raft::Handicap handicap;
};
using HandicapReports = std::map<NodeId, HandicapReport>;

template <class Class>
struct FieldsOf;

template <>
struct FieldsOf<Node> {
  View view;
  Index applied;
  LogTime applied_time;  // of that entry
  rsm::NamesInfo names;  // statistics of the stored idempotency keys
  bool finished = false;
};

template <>
struct FieldsOf<Contacts> {
  Place own;                            // this node's advertised addresses
  std::map<NodeId, Mono> little_space;  // when each peer last reported low disk space
  HandicapReports handicaps;            // see leadership/leader_priority.hpp
  bool has_heard_a_peer = false;        // since this process started
};

template <>
struct FieldsOf<Clocks> {
  MajorityClock majority_clock;
};

enum class Drain : uint8_t {
  off,
  on,           // the node gives leadership away, and refuses it
  needed,       // the leader has just asked it to take over, because the leader lacks active code
  last_resort,  // it has done so, and leads until a voter that is not drained can serve as much
};

template <>
struct FieldsOf<LeadershipTransfer> {
  Drain drain = Drain::off;
  bool stopping = false;
};

template <>
struct FieldsOf<Liveness> {
  Mono serving_since;
  Mono attentive_since;  // serving, and never suspended, since then
};

template <>
struct FieldsOf<Proposals> {
  // On a leader, the entry that has last set the time of day. nullopt: one is yet to be proposed.
  std::optional<Index> time_of_day_entry;
  bool has_unproposed_skip = false;
};

template <>
struct FieldsOf<ReadIndexes> {
  std::optional<Index> first_read_index;  // covers all that was committed before this node started
};

template <>
struct FieldsOf<ServiceChanges> {
  ServicesByName services;
  bool services_changed = false;   // a service was dropped or renamed
  uint64_t services_made = 0;      // including dropped services
  uint64_t services_revision = 0;  // rises whenever `services` changes
  bool uses_time_of_day = false;   // any of them
};

// The initial services of a new cluster that this leader has yet to create.
template <>
struct FieldsOf<Services> {
  ServiceNameSet first_services;
  ServiceNameSet initial_decoupled;  // new sessions do not wait for these
  Mono initial_decoupled_deadline;   // after this time, nothing waits for them
};

template <>
struct FieldsOf<MemoryQuota> {
  // What the watches of a service may take on this member, and likewise its send queues.
  uint64_t local_share_bytes = UINT64_MAX;
  uint64_t proposal_budget_bytes = 0;  // see tables/scheduler/proposal_budget.hpp
};

template <>
struct FieldsOf<Levels> {
  uint32_t cluster_level = 1;  // of the operations that the log may hold (rsm/ops.hpp)
};

// Each replica writes the entries of its own service.
template <>
struct FieldsOf<ServiceReplica> {
  std::map<ServiceNum, FilesState> state_files;
  DigestsByService digests;          // the latest, for comparison with other members
  std::set<ServiceNum> catching_up;  // making progress through an old backlog
  // See services/leaders_plugins.cpp. All members do so after an election, so it is no handicap.
  std::set<ServiceNum> comparing_engine;
  std::set<ServiceNum> throttled;     // checkpoints lag behind
  std::set<ServiceNum> backlog_full;  // checkpoints fail, and new commands are refused
};

// Each table service writes its own entries.
template <>
struct FieldsOf<TableService> {
  std::set<ServiceNum> loading_code;  // or starting its command worker
  // It lacks the active code, but only as is normal during a deployment, so it has no fault yet.
  std::set<ServiceNum> awaiting_code;
};

template <>
struct FieldsOf<Checkpoints> {
  Mono paused_until;  // new commands wait, except those of built-in inline services
};

template <>
struct FieldsOf<Snapshots> {
  Index snapshot_index;
  ReplayTime replay;  // that a snapshot would save; see NodeState::count_replay_time()
};

template <>
struct FieldsOf<SnapshotThrottle> {
  uint64_t unapplied_bytes_max = UINT64_MAX;  // that the apply thread may be given at a time
};

template <>
struct FieldsOf<StallDetector> {
  Index restoring_to;  // the last snapshot handed to the apply thread, also at startup
};

template <>
struct FieldsOf<Comparison> {
  std::set<NodeId> out_of_service;  // members whose state has diverged from the majority's
};

struct NodeFields : FieldsOf<Node>,
                    FieldsOf<Contacts>,
                    FieldsOf<Clocks>,
                    FieldsOf<LeadershipTransfer>,
                    FieldsOf<Liveness>,
                    FieldsOf<Proposals>,
                    FieldsOf<ReadIndexes>,
                    FieldsOf<ServiceChanges>,
                    FieldsOf<Services>,
                    FieldsOf<Levels>,
                    FieldsOf<MemoryQuota>,
                    FieldsOf<ServiceReplica>,
                    FieldsOf<TableService>,
                    FieldsOf<Checkpoints>,
                    FieldsOf<Snapshots>,
                    FieldsOf<SnapshotThrottle>,
                    FieldsOf<StallDetector>,
                    FieldsOf<Comparison> {};

}  // namespace raftcs::server
