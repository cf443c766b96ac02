// address_changes.hpp: members whose address is not the one in the configuration, this node among
// them.
//
// A node sends unreachable members a hello with its addresses and the duration of the silence. They
// reply to its configured address. If it still receives nothing, it has moved, and they reply to
// the announced address. This needs no leader: members reconnect first, then the leader updates the
// configuration. A member cannot detect its own move, so the others notify it. A reachable member
// never counts as moved, because others may be unable to reach the address it announces.
//
// If all members move at once, no configured address works. So attempts to reach a silent member
// alternate with its address from this node's startup settings. A node with two possible addresses
// announces them alternately while it receives nothing.
//
// Members do not use each other's client addresses, so none finds out that one is wrong. Each knows
// its own (start/advertised_addresses.hpp), and reports it until the configuration is right.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "raft/membership.hpp"
#include "server/core/options.hpp"

namespace raftcs::server {

class Moves {
 public:
  // `other`: where this node may be instead; `left_clients`: where clients found it before.
  Moves(NodeId self, Place own, DurationNs election_timeout_ns,
        std::map<NodeId, std::string> started_with = {}, Place other = {},
        std::vector<std::string> left_clients = {})
      : self_(self),
        own_(std::move(own)),
        other_(std::move(other)),
        left_clients_(std::move(left_clients)),
        timeout_ns_(election_timeout_ns),
        started_with_(std::move(started_with)) {}

  // --- this node ---
  const Place& own() const { return own_; }
  // What it says to whom it does not hear.
  const Place& says() const { return says_other_ ? other_ : own_; }
  // Nobody has been heard for so long: perhaps they answer at the other place.
  void nobody_heard(DurationNs silent_ns, Mono now);
  // A member reaches this node where it says, not at the configuration's address. True: news.
  bool was_told();
  // The configuration has an address where clients found it before.
  bool has_left_clients(const raft::Member& self) const;

  // --- others ---
  // It is tried elsewhere, and has not said yet that it is there.
  bool is_elsewhere(NodeId id) const {
    const auto search = searches_.find(id);
    return search != searches_.end() && search->second.is_elsewhere;
  }
  // It said that it is elsewhere, and is answered there.
  bool has_moved(NodeId id) const {
    const auto seen = seen_.find(id);
    return seen != seen_.end() && seen->second.is_taken;
  }
  // A member has not been heard for so long. True: from now on it is tried elsewhere.
  bool unheard(const raft::Member& member, DurationNs silent_ns, Mono now);
  // A member said hello, and that it had not heard this node for so long. True: from now on it
  // counts as moved there, or as back.
  bool said(const raft::Member& member, const Place& place, DurationNs silent_ns, Mono now);
  // A member says that clients find it there now. True: that was news.
  bool said_clients(const raft::Member& member, const std::string& address);
  // Null: where the configuration has it.
  const std::string* address_of(NodeId id) const;

  // Puts what is known into the members. An address is never given to two: who was there first
  // keeps it. False: nothing is new.
  bool correct(raft::Membership* membership) const;
  void forget_settled(const raft::Membership& membership);

 private:
  struct Seen {
    Place place;
    Mono since;
    bool is_taken = false;
  };
  struct Search {
    Mono since;
    bool is_elsewhere = false;
  };
  Place place_of(const raft::Member& member, bool is_alone) const;

  const NodeId self_;
  Place own_, other_;
  const std::vector<std::string> left_clients_;
  bool says_other_ = false;
  Mono said_since_;
  bool has_moved_ = false;

  const DurationNs timeout_ns_;
  const std::map<NodeId, std::string> started_with_;  // peer addresses
  std::map<NodeId, Search> searches_;                 // of silent members
  std::map<NodeId, Seen> seen_;
  std::map<NodeId, std::string> clients_;  // where clients find members
};

}  // namespace raftcs::server
