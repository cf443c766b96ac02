// health_check.hpp: cluster health as one line and an exit code, for cron and monitoring.
#pragma once

#include <string>
#include <vector>

#include "raftcs/cluster/node_answer.hpp"

namespace tools {

enum class Level : int { good = 0, warning = 1, critical = 2 };  // exit codes

struct Finding {
  Level level = Level::good;
  std::string text;
};

// Warning: the cluster serves, and something needs a look. Critical: it does not, or data is in
// doubt.
struct Judgement {
  Level level = Level::good;
  std::vector<Finding> findings;  // the worst first
  bool may_pass = false;          // by itself, within seconds: an election, or a new connection
  std::string line() const;       // "WARNING: member 3 ..."
};

// Two voters that the leader hears, of which one cannot connect to the other. Nothing suffers from
// it until they have to elect.
struct CutLink {
  uint64_t from = 0, to = 0;
  std::string peer_address;  // of `to`
  std::string text;
};
std::vector<CutLink> cut_links(const std::vector<NodeAnswer>& nodes,
                               const nlohmann::ordered_json& leader);

// Of a leader in whose cluster a witness votes: whether a loss can be borne now. Else empty. The
// leader knows who has what, and only the others know whether they could go on without it.
std::string endurance_of(const std::vector<NodeAnswer>& nodes,
                         const nlohmann::ordered_json& leader);

Judgement judge(const std::vector<NodeAnswer>& nodes);

// The state hash says nothing of services apart. A member on which one of them is late, stands or
// differs, and why; empty: there is none.
std::string unlike_service(const std::vector<NodeAnswer>& nodes);

// Every member answers and follows one leader, which serves, and all have the same state at
// the same index: the proof that replicas agree, and that the next one may be restarted.
bool converged(const std::vector<NodeAnswer>& nodes);

}  // namespace tools
