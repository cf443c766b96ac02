// sending.hpp: outgoing consensus messages.
//
// Each peer gets one frame per event-loop iteration. Invariant: a message that depends on a write
// is held until the write is durable (D7).
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "server/members/contacts.hpp"

namespace raftcs::server {

class Sending {
 public:
  Sending(NodeState& node, Standing& standing, Contacts& contacts)
      : node_(node), standing_(standing), contacts_(contacts) {}

  void send(raft::Outgoing&& outgoing);
  // The log thread has made all writes up to `write_seq` durable.
  void durable(uint64_t write_seq, Mono now);
  // The disk is full, so only the hard state of the writes up to `write_seq` is durable. Votes can
  // still be sent.
  void hard_state_durable(uint64_t write_seq);
  void take_frames(Mono now);  // moves the frames into the effects at the end of an iteration
  void drop_all();

 private:
  bool is_durable(const raft::Outgoing& outgoing) const;
  void release(bool all);

  NodeState& node_;
  Standing& standing_;
  Contacts& contacts_;
  uint64_t durable_seq_ = 0;
  uint64_t hard_durable_seq_ = 0;    // of the hard state alone: ahead while the disk is full
  std::deque<raft::Outgoing> held_;  // messages that wait for a write
  std::map<NodeId, std::vector<raft::Message>> ready_;
};

}  // namespace raftcs::server
