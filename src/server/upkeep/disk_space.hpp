// disk_space.hpp: handles low disk space (disk_space.cpp).
#pragma once

#include "server/leadership/handover.hpp"

namespace raftcs::server {

class DiskSpace {
 public:
  DiskSpace(NodeState& node, Handover& handover);

  // Takes the log thread's report. `writes_wait` means that entries did not fit and are retried.
  void told(const Status& space, bool writes_wait, Mono now);
  bool writes_wait() const { return writes_wait_; }
  void leader_changed(Mono now);
  void tick(Mono now);
  Mono next() const { return look_at_; }

 private:
  NodeState& node_;
  Handover& handover_;
  bool writes_wait_ = false;
  Mono look_at_;
  Mono low_since_;  // since when this node's disk has been low on space
};

}  // namespace raftcs::server
