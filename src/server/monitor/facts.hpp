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
#include "server/members/member_facts.hpp"
#include "server/services/service_facts.hpp"
#include "server/sessions/session_facts.hpp"

namespace raftcs::server {

// How much is wrong, as a number for people and programs.
enum class Severity : uint8_t { good, warning, critical };

struct TroubleKind {
  const char* name;
  Severity severity;  // critical: the node does not do its part until it is over
};
const TroubleKind& kind_of(Trouble trouble);
Severity severity_of(const NodeState& node);  // of the worst there is

// The HTTP port is unauthenticated, and a plugin's error may quote a client's data. So Facts hold
// these texts, which name only the kind of a condition that a plugin can cause.
std::string public_text(const NodeState& node, Trouble trouble);
std::string public_text(const ServiceFacts& service);  // requires: a fault

struct Facts : MembersFacts, SessionFacts {
  Mono at;  // when they were made
  NodeId id;
  std::string cluster;
  raft::Role role = raft::Role::follower;
  std::string version, version_commit;  // of the library
  Term term;
  NodeId leader;
  bool is_serving = false;   // leads and answers
  bool has_quorum = false;   // the leader hears a majority; another node hears a leader
  bool is_draining = false;  // or stops
  bool has_failed = false;   // takes no part until it is restarted
  bool is_caught_up = false;
  Index commit, applied, first, last, durable, snapshot;

  std::array<bool, kTroubles> troubles{};
  Severity severity = Severity::good;
  std::string health;   // empty: good
  std::string unready;  // the worst critical condition that affects more than single services

  uint64_t connections = 0;
  uint64_t relayed_connections = 0;  // that this member carries to the leader
  std::vector<ServiceFacts> services;
  uint64_t log_memory_bytes = 0, log_file_bytes = 0, snapshot_bytes = 0;

  Counters counters;
  uint64_t permission_refused = 0;  // to keys without the right
  rsm::NamesInfo names;             // of commands, that are known
  Timings timings;

  std::map<std::string, FilesFacts> service_files() const;  // of the services that have any
};

}  // namespace raftcs::server
