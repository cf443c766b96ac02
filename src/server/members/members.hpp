// members.hpp: the membership components, in dependency order.
#pragma once

#include "server/members/clocks.hpp"
#include "server/members/contacts.hpp"
#include "server/members/copies.hpp"
#include "server/members/eligibility.hpp"
#include "server/members/healing.hpp"
#include "server/members/leaderless.hpp"
#include "server/members/lease_setting.hpp"
#include "server/members/member_changes.hpp"
#include "server/members/member_facts.hpp"
#include "server/members/membership_state.hpp"
#include "server/members/sole_founder.hpp"
#include "server/members/unreachable_members.hpp"

namespace raftcs::server {

struct Members {
  Members(NodeState& node, Clients& clients, const raft::BootImage& image, Mono now)
      : standing(node, image),
        eligibility(node, now),
        contacts(node, standing, eligibility),
        copies(node, contacts),
        founder(node),
        absences(node, contacts),
        clocks(node),
        leaderless(node, standing, eligibility, contacts, now),
        changes(node, clients, contacts),
        healing(node, standing, contacts, changes, now),
        lease(node, clients),
        node_(node) {}
  Members(const Members&) = delete;  // its components refer to each other
  Members& operator=(const Members&) = delete;

  void tick(Mono now);
  Mono next() const;  // when tick() is to be called

  // takes() decides whether a sender's frames are accepted, filter() which messages reach Raft.
  bool takes(const wire::PeerEnvelope& envelope, Mono now) {
    return standing.takes_frames() && contacts.admits(envelope, now);
  }
  void filter(NodeId from, std::vector<raft::Message>* messages) {
    eligibility.asked(from, *messages);
    eligibility.filter(messages);
  }
  // Advances membership changes, once per event-loop iteration.
  void drive_operations(Mono now) {
    changes.drive(now);
    if (lease.running()) lease.drive(now);
  }
  bool has_operations() const { return changes.running() || lease.running(); }

  MembersFacts facts(Mono now) const;

  void membership_changed(const raft::Membership& before, Mono now) {
    contacts.membership_changed(before, now);
    founder.membership_changed();
    healing.look_for_returning(now);
  }
  void leader_changed(Mono now);
  void won(Mono now) { absences.began(now); }  // elected, but not serving yet
  void began_serving(Mono now);
  void lost_leadership();
  // This node has failed, and stops contacting the other members.
  void fail() {
    eligibility.stop();
    healing.stop();
  }

  Standing standing;
  Eligibility eligibility;
  Contacts contacts;
  Copies copies;
  SoleFounder founder;
  UnreachableMembers absences;
  Clocks clocks;
  Leaderless leaderless;
  MemberChanges changes;
  Healing healing;
  LeaseSetting lease;

 private:
  NodeState& node_;
};

}  // namespace raftcs::server
