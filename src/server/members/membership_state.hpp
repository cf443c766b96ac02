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
  bool has_other_disk() const {
    return name_ == "refused" && refused_as_ == wire::ContactReason::other_disk;
  }
  // Records another node's reason for rejecting this node's frames.
  void refused(const wire::PeerContact& contact, std::string text);

  // Detects from the leader's messages that the configuration lists a witness as a data member, or
  // the reverse.
  void look_at(const raft::Message& message);

  void report_lost_entries();  // in health, while the log lacks acknowledged entries

  // A node that rejoins after corruption exchanges no Raft messages until the leader readmits it.
  bool takes_frames() const { return !node_.is_healing() || is_readmitted_; }
  void ask_to_be_taken_in(NodeId peer);
  void taken_in(const wire::PeerEnvelope& envelope);

 private:
  const char* find() const;
  bool refusal_is_over() const;
  std::string healing_text() const;

  NodeState& node_;
  std::string name_;
  bool was_member_ = false;
  bool is_readmitted_ = false;
  std::string refused_text_;  // empty unless a peer rejects this node
  wire::ContactReason refused_as_ = wire::ContactReason::hello;
  Index refused_by_;  // index of the configuration behind the rejection
};

}  // namespace raftcs::server
