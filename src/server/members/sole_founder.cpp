// sole_founder.cpp: see sole_founder.hpp.
#include "server/members/sole_founder.hpp"

#include <algorithm>
#include <format>
#include <variant>

#include "base/mutant.hpp"

namespace raftcs::server {
namespace {

bool is_from_a_leader(const wire::PeerFrame& frame) {
  const auto* messages = std::get_if<wire::RaftMessages>(&frame.body);
  return messages != nullptr && std::ranges::any_of(*messages, [](const raft::Message& m) {
           return std::holds_alternative<raft::AppendRequest>(m.body);
         });
}

bool is_from_another_to(const wire::PeerEnvelope& envelope, NodeId id) {
  return envelope.to == id && envelope.from != id;
}

}  // namespace

std::optional<wire::PeerEnvelope> call_to_founder(const Bytes& frame, NodeId id,
                                                  const Uuid& cluster) {
  wire::DecodeError error;
  const std::optional<wire::PeerFrame> decoded = wire::decode_peer_frame(frame, {}, &error);
  if (!decoded || !is_from_another_to(decoded->envelope, id) || RCS_MUTANT("RC-11"))
    return std::nullopt;
  if (is_from_a_leader(*decoded) || decoded->envelope.cluster == cluster) return decoded->envelope;
  return std::nullopt;
}

// A greeting from this node's own cluster proves nothing: a new member may have received the entry
// that adds it, which a crash then took from this node.
bool SoleFounder::is_call(const wire::PeerFrame& frame) const {
  if (!is_from_another_to(frame.envelope, node_.identity.node) || RCS_MUTANT("RC-11-later"))
    return false;
  const auto* contact = std::get_if<wire::PeerContact>(&frame.body);
  if (contact == nullptr) return is_from_a_leader(frame);
  return contact->reason == wire::ContactReason::other_disk &&
         frame.envelope.cluster == node_.identity.cluster;
}

Status SoleFounder::condition(const wire::PeerEnvelope& call) const {
  return {RAFTCS_ERR_WRONG_CLUSTER,
          std::format("this node has started a cluster of its own, but member {0} of cluster {1} "
                      "calls it as member {2}. If it belongs there, stop it, empty its data "
                      "directory, start it with --join, and run 'raftcs member replace {2} {2}'; "
                      "what clients have written to this node is then lost. If not, remove member "
                      "{2} from that cluster or stop that cluster, and restart this node",
                      call.from.value, call.cluster.hex(), call.to.value)};
}

}  // namespace raftcs::server
