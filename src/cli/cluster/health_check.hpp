// health_check.hpp: cluster health as one line and an exit code, for cron and monitoring.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/cluster/node_answer.hpp"

namespace tools {

enum class Level : int { good = 0, warning = 1, critical = 2 };  // exit codes

struct Finding {
  Level level = Level::good;
  std::string text;
};

// Warning: the cluster serves, but needs attention. Critical: it does not serve, or data is at
// risk.
struct Judgement {
  Level level = Level::good;
  std::vector<Finding> findings;  // the worst first
  bool may_pass = false;          // probably transient: an election, or a reconnect
  std::string line() const;       // "WARNING: member 3 ..."
};

// Two voters that the leader reaches, of which one cannot connect to the other. That is harmless
// until the next election.
struct CutLink {
  uint64_t from = 0, to = 0;
  std::string peer_address;  // of `to`
  std::string text;
};
std::vector<CutLink> cut_links(const std::vector<NodeAnswer>& nodes,
                               const nlohmann::ordered_json& leader);

// With a voting witness, describes whether the cluster can lose a member now; otherwise empty. The
// leader knows each member's progress, but only the others know if they could replace it.
std::string endurance_of(const std::vector<NodeAnswer>& nodes,
                         const nlohmann::ordered_json& leader);

// Empty unless every member answers, and supports a higher feature level than the cluster has.
std::string level_advice(const std::vector<NodeAnswer>& nodes);

Judgement judge(const std::vector<NodeAnswer>& nodes);

// Describes what prevents both converged() and CatchUp, other than the members' log indexes and
// state hashes. Empty if there is nothing.
std::string convergence_obstacle(const std::vector<NodeAnswer>& nodes);

// Every member answers and follows one leader, which serves, and all have the same state at
// the same index: the proof that replicas agree, and that the next one may be restarted.
bool converged(const std::vector<NodeAnswer>& nodes);

// As converged(), for a log that keeps growing, so that members are seldom at the same index. They
// must only have applied what the leader had committed a moment ago.
class CatchUp {
 public:
  bool is_complete(const std::vector<NodeAnswer>& nodes, int64_t now_ms);  // call for each poll

 private:
  struct Goal {
    uint64_t index = 0;
    int64_t seen_ms = 0;
  };
  std::optional<Goal> goal_;
};

}  // namespace tools
