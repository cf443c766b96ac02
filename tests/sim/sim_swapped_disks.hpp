// sim_swapped_disks.hpp: members that restart with an earlier state of their disk (LR-14), or with
// an empty one (RC-10).
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "sim/sim_node.hpp"

namespace raftcs::sim {

class Cluster;

class SwappedDisks {
 public:
  explicit SwappedDisks(Cluster& world) : world_(world) {}

  // Copies the node's disk, and puts the copy back a little later if the node is then a follower.
  void roll_back(SimNode& n);
  void watch_rollback();  // after each event
  bool is_any_put_back() const { return rollback_.has_value(); }
  bool is_put_back(NodeId id) const { return rollback_ && rollback_->own.node->id == id; }
  // Until it is repaired, the node exchanges frames only with its leader.
  bool separates(NodeId from, NodeId to) const;

  void empty_all_but(SimNode& keeper);
  void end_empty_disks();

 private:
  struct OwnDisk {  // that a node does not run on at the moment
    SimNode* node;
    std::unique_ptr<SimDisk> disk;
    Uuid incarnation;
  };
  struct Rollback {
    OwnDisk own;
    const SimNode* leader;
    Term term;
    Index last;  // the node has acknowledged no later entry
  };

  void put_back(SimNode& n, const SimDisk& earlier, Index earlier_last);
  OwnDisk take_disk(SimNode& n);
  void return_disk(const OwnDisk& own);

  Cluster& world_;
  std::optional<Rollback> rollback_;
  std::vector<OwnDisk> emptied_;
};

}  // namespace raftcs::sim
