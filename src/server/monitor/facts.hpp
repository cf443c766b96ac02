// facts.hpp: a point-in-time copy of a node's metrics.
//
// The core publishes a copy several times a second. Readers use the latest and never block the core
// (monitor.hpp).
#pragma once

#include <array>
#include <map>
#include <string>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/core/usage_facts.hpp"
#include "server/members/member_facts.hpp"
#include "server/services/service_facts.hpp"
#include "server/sessions/session_facts.hpp"

namespace raftcs::server {

// The health level, which is reported as a number.
enum class Severity : uint8_t { good, warning, critical };

struct TroubleKind {
  const char* name;
  Severity severity;  // critical: the node cannot do its job while this lasts
};
const TroubleKind& kind_of(Trouble trouble);
Severity severity_of(const NodeState& node);  // the worst among the active conditions

// The HTTP port is unauthenticated, and a plugin's error may quote a client's data. So Facts hold
// these texts, which name only the kind of a condition that a plugin can cause.
std::string public_text(const NodeState& node, Trouble trouble);
std::string public_text(const ServiceFacts& service);  // requires: a fault

struct Facts : MembersFacts, SessionFacts {
  Mono at;  // when this copy was made
  NodeId id;
  std::string cluster;
  raft::Role role = raft::Role::follower;
  std::string version, version_commit;  // of the library
  Term term;
  NodeId leader;
  bool is_serving = false;     // this node is the leader and serves clients
  bool has_quorum = false;     // a leader reaches a majority; a follower has a leader
  bool is_draining = false;    // draining or stopping
  bool needs_restart = false;  // does not participate until it is restarted
  bool has_loaded_files = false;
  bool has_awaited_replay = false;  // see PluginAdvice
  bool is_caught_up = false;
  DurationNs lease_ns = 0;
  bool holds_lease = false;
  Index commit, applied, first, last, durable, snapshot;

  std::array<bool, kTroubles> troubles{};
  Severity severity = Severity::good;
  std::string health;   // empty if the node is healthy
  std::string unready;  // the worst critical condition that affects more than single services

  uint64_t connections = 0;
  uint64_t relayed_connections = 0;  // connections that this member relays to the leader
  std::vector<ServiceFacts> services;
  uint64_t log_memory_bytes = 0, log_file_bytes = 0, snapshot_bytes = 0;

  Counters counters;
  uint64_t permission_refused = 0;  // requests whose key lacked the permission
  rsm::NamesInfo names;             // retained idempotency keys
  Timings timings;
  DurationNs longest_iteration_ns = 0;
  QuotaFacts table_quota;
  std::optional<sys::MemoryUsage> memory;

  std::map<std::string, FilesFacts> service_files() const;  // only services with state files
};

}  // namespace raftcs::server
