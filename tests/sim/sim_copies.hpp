// sim_copies.hpp: a further process on a copy of a running member's disk, at another address
// (MB-13, MB-14). Its worker threads do not run, because it must be refused before it needs them.
#pragma once

#include <memory>

#include "sim/sim_node.hpp"

namespace raftcs::sim {

class Cluster;

class SimCopies {
 public:
  explicit SimCopies(Cluster& world) : world_(world) {}
  ~SimCopies() { stop(); }
  SimCopies(const SimCopies&) = delete;
  SimCopies& operator=(const SimCopies&) = delete;

  // Under faults the original may be unreachable, so the copy ends before it could count as moved.
  void run_briefly(const SimNode& original);
  void check_refusal();  // requires: the cluster has healed
  // Takes the frames for the copy's address out of a node's effects.
  void divert(SimNode& n, server::NodeEffects* effects);

 private:
  bool start(const SimNode& original);
  void stop();
  void drive();
  void tick_repeatedly();
  void check_welcome(const Bytes& frame);

  Cluster& world_;
  std::unique_ptr<test::NodeProcess> copy_;
  uint64_t starts_ = 0;
};

}  // namespace raftcs::sim
