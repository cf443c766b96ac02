// contacts.hpp: admission of peer frames and discovery of unknown peers (contacts.cpp).
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/members/address_changes.hpp"
#include "server/members/eligibility.hpp"
#include "server/members/membership_state.hpp"

namespace raftcs::server {

class Contacts {
 public:
  Contacts(NodeState& node, Standing& standing, Eligibility& eligibility);

  // Returns whether a frame with this envelope is accepted. Rejections are counted and reported.
  bool admits(const wire::PeerEnvelope& envelope, Mono now);
  bool has_known_disk(const wire::PeerEnvelope& envelope, Mono now);
  // Call this before sending frames to `peer`, which may not know this node's address.
  void greet(NodeId peer, Mono now);
  // While there is no leader, tries silent members at their other addresses too.
  void look_elsewhere(Mono now);
  // Handles contacts about identities and addresses. Node::Impl::peer_message handles the rest.
  void take(const wire::PeerEnvelope& envelope, const wire::PeerContact& contact, Mono now);
  // Sends the reason for a rejection to the address that the sender supplied.
  void refuse(const wire::PeerEnvelope& envelope, const std::string& address,
              wire::ContactReason reason, const std::string& text, Mono now,
              const Uuid& start_id = {});

  // Sends a contact that release 0.10 reads as a greeting, so it gets this node's addresses.
  void send_with_addresses(NodeId peer, wire::PeerContact contact);
  // The member still runs at its address, so a process that announces another has not moved.
  void still_runs(NodeId id) { moves_.still_runs(id); }

  // node.view.members has changed from `before`.
  void membership_changed(const raft::Membership& before, Mono now);
  // What a peer reports about itself.
  void note_little_space(NodeId peer, Mono now) {
    node_.edit(Owner<Contacts>()).little_space[peer] = now;
  }
  void note_handicap(NodeId peer, const raft::Handicap& handicap, Mono now) {
    node_.edit(Owner<Contacts>()).handicaps[peer] = {now, handicap};
  }
  void sweep(Mono now);

  const std::map<NodeId, std::string>& peers() const { return addresses_; }
  bool is_heard(NodeId id, Mono now) const;  // within an election timeout
  Mono heard_at(NodeId id) const;            // time of the last accepted frame
  // Returns a node whose cluster was recreated without entries that are committed here, or 0.
  NodeId of_another_history() const { return node_.view.leader ? NodeId() : witness_.id; }
  // Returns the unexpected incarnation that the member presented, or zero.
  Uuid other_disk_of(NodeId id) const;

  // The initial members do not know each other's incarnations, so the leader adds them to the
  // configuration. It also records the addresses of members that have moved.
  void bind_disks_at(Mono at) { bind_at_ = at; }
  void tick(Mono now);
  Mono next() const { return std::min(bind_at_, report_address_at_); }

 private:
  // A node of this cluster that is not in the local configuration. It may already be the leader, or
  // may not know that it was removed.
  struct Guest {
    std::string address;
    Uuid incarnation;
    Mono heard;
  };
  struct SwappedDisk {  // a member whose incarnation is not the configured one
    Uuid incarnation;
    Mono told;
  };
  struct Stranger {  // a node of another cluster
    std::string text;
    Mono heard;
  };
  struct Refusal {
    std::string address;
    size_t slot = 0;  // identifies the connection; see slot_id()
    Mono sent, asked;
  };

  void hear(NodeId peer, Mono now);
  void bind_disks(Mono now);
  void report_addresses(Mono now);
  void say_hello(NodeId peer, Index silent_ms, NodeId about = {});
  bool is_being_admitted() const;
  bool contradicts_commit(const wire::PeerContact& known) const;
  DurationNs silent_ns(NodeId id, Mono now) const;
  void refuse_disk(const wire::PeerEnvelope& envelope, Mono now);
  void disk_asked(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now);
  void disk_is_known(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now);
  void hello(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now);
  void was_refused(const wire::PeerEnvelope& envelope, const wire::PeerContact& contact, Mono now);
  void met_foreign_node(const wire::PeerEnvelope& envelope, const wire::PeerContact& contact,
                        Mono now);
  void report_foreign_nodes();
  void update_addresses();
  void look_for_move(const raft::Member& member, const wire::PeerContact& contact, Mono now);
  void accept_move(const raft::Member& member, Mono now);
  void was_found(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now);
  void notify_moved(NodeId peer);
  void was_moved(const wire::PeerEnvelope& envelope, Mono now);

  NodeState& node_;
  Standing& standing_;
  Eligibility& eligibility_;
  AddressChanges moves_;
  const Mono began_;
  std::map<NodeId, std::string> addresses_;  // the peers that this node connects to
  std::map<NodeId, Uuid> incarnations_;      // first seen, if the configuration has none
  std::map<NodeId, SwappedDisk> swapped_;    // members rejected for their incarnation
  std::map<NodeId, Uuid> vouched_;  // incarnations accepted because of a later configuration
  std::map<NodeId, Guest> guests_;
  std::map<NodeId, Stranger> strangers_;
  std::map<NodeId, Mono> heard_;    // last frame accepted from each peer
  std::map<NodeId, Mono> greeted_;  // last greeting sent to each peer
  std::vector<Refusal> refusals_;
  struct {
    NodeId id;
    Mono heard;
  } witness_;  // see of_another_history()
  Mono bind_at_ = Mono::never();
  Mono report_address_at_;  // when to report unrecorded addresses to the leader
};

}  // namespace raftcs::server
