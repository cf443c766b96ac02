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

  // Is a frame with this envelope taken? Counts and tells it where not.
  bool admits(const wire::PeerEnvelope& envelope, Mono now);
  bool has_known_disk(const wire::PeerEnvelope& envelope, Mono now);
  // Frames for `peer` are about to be sent: it may not know where to answer.
  void greet(NodeId peer, Mono now);
  // There is no leader: members that are silent are tried at other addresses too.
  void look_elsewhere(Mono now);
  // What only concerns who knows whom; the node takes the rest (Node::Impl::peer_contact).
  void take(const wire::PeerEnvelope& envelope, const wire::PeerContact& contact, Mono now);
  // Told at the address that it came with.
  void refuse(const wire::PeerEnvelope& envelope, const std::string& address,
              wire::ContactReason reason, const std::string& text, Mono now);

  // node.view.members has changed from `before`.
  void membership_changed(const raft::Membership& before, Mono now);
  // What a peer reports about itself.
  void note_little_space(NodeId peer, Mono now) {
    node_.edit(Owner<Contacts>()).little_space[peer] = now;
  }
  void note_second_choice(NodeId peer, const wire::PeerContact& contact, Mono now) {
    node_.edit(Owner<Contacts>()).second_choices[peer] = {now, contact.index.value};
  }
  void sweep(Mono now);

  const std::map<NodeId, std::string>& peers() const { return addresses_; }
  bool is_heard(NodeId id, Mono now) const;  // within an election timeout
  Mono heard_at(NodeId id) const;            // the last frame taken of it
  // A node of a cluster that was founded again, without what is committed here; 0: none is known.
  NodeId of_another_history() const { return node_.view.leader ? NodeId() : witness_.id; }
  // With which other disk did the member come? Zero: with none.
  Uuid other_disk_of(NodeId id) const;

  // Members of a bootstrapped cluster do not know one another's disks: the leader binds them. So it
  // does with the addresses of members that have moved.
  void bind_disks_at(Mono at) { bind_at_ = at; }
  void tick(Mono now);
  Mono next() const { return std::min(bind_at_, tell_at_); }

 private:
  // A node of this cluster that the configuration does not name: it may lead already, or has not
  // heard that it was removed.
  struct Guest {
    std::string address;
    Uuid incarnation;
    Mono heard;
  };
  struct SwappedDisk {  // a member came with another disk than the configuration's
    Uuid incarnation;
    Mono told;
  };
  struct Stranger {  // of another cluster
    std::string text;
    Mono heard;
  };
  struct Refusal {
    std::string address;
    size_t slot = 0;  // of the connection to it
    Mono sent, asked;
  };

  void bind_disks(Mono now);
  void tell_clients_address(Mono now);
  void say_hello(NodeId peer, Index silent_ms, NodeId about = {});
  bool is_being_taken_in() const;
  bool contradicts_commit(const wire::PeerContact& known) const;
  DurationNs silent_ns(NodeId id, Mono now) const;
  void refuse_disk(const wire::PeerEnvelope& envelope, Mono now);
  void disk_asked(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now);
  void disk_is_known(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now);
  void hello(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now);
  void was_refused(const wire::PeerEnvelope& envelope, const wire::PeerContact& contact, Mono now);
  void met_stranger(const wire::PeerEnvelope& envelope, const wire::PeerContact& contact, Mono now);
  void tell_strangers();
  void update_addresses();
  void look_for_move(const raft::Member& member, const wire::PeerContact& contact, Mono now);
  void tell_moved(NodeId peer);
  void was_moved(const wire::PeerEnvelope& envelope, Mono now);

  NodeState& node_;
  Standing& standing_;
  Eligibility& eligibility_;
  Moves moves_;
  const Mono began_;
  std::map<NodeId, std::string> addresses_;  // of whom this node is connected to
  std::map<NodeId, Uuid> incarnations_;      // the first heard of members whose disk is not bound
  std::map<NodeId, SwappedDisk> swapped_;    // refused: of members that came with another disk
  std::map<NodeId, Uuid> vouched_;  // and not refused: a later configuration names the other disk
  std::map<NodeId, Guest> guests_;
  std::map<NodeId, Stranger> strangers_;
  std::map<NodeId, Mono> heard_;    // last frame taken of each
  std::map<NodeId, Mono> greeted_;  // last contact sent to each
  std::vector<Refusal> refusals_;
  struct {
    NodeId id;
    Mono heard;
  } witness_;  // of_another_history()
  Mono bind_at_ = Mono::never();
  Mono tell_at_;  // the leader, where clients find this node
};

}  // namespace raftcs::server
