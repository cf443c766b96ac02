// sole_founder.hpp: keeps the first member of a cluster that has grown from starting a second one
// after it has lost its disk (RC-11).
//
// Its settings bootstrap, restore or import a cluster of one, and name no other member. So before
// it creates its directory, it listens for a call from its cluster, and then joins that cluster. A
// call that comes later takes it out of service, unless it has ever had other members.
//
// Only a leader's call counts. Members without a leader may be what a disaster has left, and must
// not stop the recovery. But a recovery makes a new cluster id, whereas a list of one member gives
// the same id again, so members of the node's own id count too.
//
// Threads: none.
#pragma once

#include <optional>

#include "server/core/node_state.hpp"
#include "wire/peer_frame.hpp"

namespace raftcs::server {

// Returns the frame's envelope if it calls the node `id`, which would bootstrap `cluster`.
std::optional<wire::PeerEnvelope> call_to_founder(const Bytes& frame, NodeId id,
                                                  const Uuid& cluster);

class SoleFounder {
 public:
  explicit SoleFounder(const NodeState& node)
      : node_(node), is_sole_(!node.identity.joined && !node.environment.has_had_peers) {}

  void membership_changed() { is_sole_ = is_sole_ && node_.is_alone(); }
  bool is_called_by(const wire::PeerFrame& frame) const { return is_sole_ && is_call(frame); }
  Status condition(const wire::PeerEnvelope& call) const;

 private:
  bool is_call(const wire::PeerFrame& frame) const;

  const NodeState& node_;
  bool is_sole_;  // no configuration in this directory has ever had another member
};

}  // namespace raftcs::server
