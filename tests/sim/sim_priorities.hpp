// sim_priorities.hpp: leader priorities, and programs that start slowly.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "sim/sim_node.hpp"

namespace raftcs::sim {

class Cluster;

void draw_priorities(Profile* profile);

class SimPriorities {
 public:
  explicit SimPriorities(Cluster& cluster);

  void change_priorities();              // again and again, until the faults stop
  Mono code_loads_at(const SimNode& n);  // of a program that the node starts now
  // L10. Requires: the cluster has healed. False: an earlier fault may still move leadership.
  bool check();

 private:
  bool can_end_trials() const;
  bool can_serve(const raft::Member& member) const;
  int best_priority(NodeId without) const;
  int priority_of(NodeId id) const;
  void pass(DurationNs time_ns);
  bool await(const std::string& what, DurationNs bound_ns, const std::function<bool()>& condition);
  SimNode* await_best(const std::string& after, DurationNs bound_ns);
  SimNode* await_return(const std::string& after);
  DurationNs correction_ns() const;
  SimNode* check_stays(SimNode* leader);
  void check_successor(const SimNode& former, const std::string& cause);
  bool can_hand_over() const;
  void await_log(const SimNode& leader);
  void drain(SimNode& leader);
  void restart(SimNode& leader);
  void replace(SimNode& leader);

  Cluster& cluster_;
  Prng random_;
  raft::Membership members_;  // of the last leader that was seen
  NodeId restarted_;          // by the check
  std::map<NodeId, Mono> loads_until_;
};

}  // namespace raftcs::sim
