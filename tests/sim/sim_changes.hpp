// sim_changes.hpp: each node's program keeps caches of tables by its change events (T34).
//
// It schedules nothing and has its own random numbers, so it does not change the course of a seed.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "sim/sim_node.hpp"

namespace raftcs::sim {

class Cluster;

class SimChanges {
 public:
  explicit SimChanges(Cluster& cluster);

  void report(SimNode& n);  // after each iteration
  void process_ended(const SimNode& n) { caches_.erase(n.id); }

 private:
  class Cache;

  Cluster& cluster_;
  Prng random_;
  std::map<NodeId, std::vector<std::shared_ptr<Cache>>> caches_;
};

}  // namespace raftcs::sim
