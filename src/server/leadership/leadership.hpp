// leadership.hpp: the components that decide which member leads, in dependency order.
#pragma once

#include "server/leadership/handover.hpp"
#include "server/leadership/leader_priority.hpp"
#include "server/leadership/leadership_transfer.hpp"
#include "server/leadership/slow_disk.hpp"
#include "server/members/members.hpp"

namespace raftcs::server {

struct Leadership {
  Leadership(NodeState& node, Clients& clients, Members& members)
      : handover(node, latency),
        transfer(node, clients, members.eligibility, members.changes, handover),
        slow_disk(node, members.eligibility, handover, latency),
        priority(node, handover) {
    members.eligibility.on_update = [this, &node] { priority.look(node.now); };
  }
  Leadership(const Leadership&) = delete;  // its components refer to each other
  Leadership& operator=(const Leadership&) = delete;

  void tick(Mono now) {
    transfer.tick(now);
    if (now >= priority.next()) priority.tick(now);
  }
  Mono next() const { return std::min(transfer.next(), priority.next()); }

  void leader_changed(Mono now) {
    handover.leader_changed(now);
    priority.leader_changed(now);
  }
  void lost() {
    handover.lost_leadership();
    transfer.lost();
    slow_disk.lost();
  }

  StorageLatency latency;
  Handover handover;
  LeadershipTransfer transfer;
  SlowDisk slow_disk;
  LeaderPriority priority;
};

}  // namespace raftcs::server
