// membership_state.hpp: this node's membership state: voter, removed, rejected by its peers, or
// rejoining after corruption. It is derived from the configuration and peers' reports, and is
// informational.
#pragma once

#include <string>

#include "server/core/node_state.hpp"

namespace raftcs::server {

class Standing {
 public:
  Standing(NodeState& node, const raft::BootImage& image);

  const std::string& name() const { return name_; }
  void update();
  bool is_refused() const { return !refused_text_.empty(); }
  // Another node says that it does not take this one's frames, and why.
  void refused(const wire::PeerContact& contact, std::string text);

  // The configuration may take a witness for a member with the data, or the other way round. What
  // the leader sends tells.
  void look_at(const raft::Message& message);

  // A node that begins anew says and takes nothing of consensus until the leader has taken it in.
  bool takes_frames() const { return !node_.is_healing() || taken_in_; }
  void ask_to_be_taken_in(NodeId peer);
  void taken_in(const wire::PeerEnvelope& envelope);

 private:
  const char* find() const;
  bool refusal_is_over() const;
  std::string healing_text() const;

  NodeState& node_;
  std::string name_;
  bool was_member_ = false;
  bool taken_in_ = false;
  std::string refused_text_;  // empty: nobody refuses it
  wire::ContactReason refused_as_ = wire::ContactReason::hello;
  Index refused_by_;  // the configuration it spoke of
};

}  // namespace raftcs::server
