// address_changes.hpp: members whose address is not the one in the configuration, this node among
// them.
//
// A node sends unreachable members a hello with its addresses and the duration of the silence. They
// reply to its configured address. If it still receives nothing, it has moved, and they reply to
// the announced address. This needs no leader: members reconnect first, then the leader updates the
// configuration. A member cannot detect its own move, so the others notify it. A reachable member
// never counts as moved, because others may be unable to reach the address it announces.
// Members pass a move on to the leader, which may have moved too, once the member answers there.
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

class AddressChanges {
 public:
  // `other` is an alternative address of this node. `left_clients` are its former client addresses.
  AddressChanges(NodeId self, Place own, DurationNs election_timeout_ns,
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
  // Returns the addresses that this node announces to silent members.
  const Place& says() const { return says_other_ ? other_ : own_; }
  // All members have been silent for `silent_ns`. They may be replying to the other address, so the
  // announced address alternates.
  void all_peers_silent(DurationNs silent_ns, Mono now);
  // A member reaches this node at the announced address, not the configured one. Returns true if
  // the move was not known yet.
  bool move_reported();
  // Returns whether the configuration has one of this node's former client addresses.
  bool has_left_clients(const raft::Member& self) const;

  // --- others ---
  // Returns whether the member is being tried at its startup address, and has not replied yet.
  bool is_elsewhere(NodeId id) const {
    const auto search = searches_.find(id);
    return search != searches_.end() && search->second.is_elsewhere;
  }
  // Returns whether the member announced another address, and this node now sends there.
  bool has_moved(NodeId id) const {
    const auto seen = seen_.find(id);
    return seen != seen_.end() && seen->second.is_taken;
  }
  // The member has been silent for `silent_ns`. Returns true if the address to try has changed.
  bool unheard(const raft::Member& member, DurationNs silent_ns, Mono now);
  // The member sent a hello, and has not heard from this node for `silent_ns`. Returns true if it
  // now counts as moved to `place`, or as back at its configured address.
  bool said(const raft::Member& member, const Place& place, DurationNs silent_ns, Mono now);
  // Another member reaches it at `peer_address`, and this node has not heard from it for
  // `silent_ns`. Returns true if it now counts as moved.
  bool found(const raft::Member& member, const std::string& peer_address, DurationNs silent_ns,
             Mono now);
  void still_runs(NodeId id) {
    if (!has_moved(id)) seen_.erase(id);
  }
  // Records a member's new client address. Returns true if that was not known yet.
  bool record_client_address(const raft::Member& member, const std::string& address);
  // Returns the peer address to use, or null for the configured one.
  const std::string* address_of(NodeId id) const;

  // Writes the known moves into `membership`, and returns whether it changed. If two members would
  // share an address, the current holder keeps it.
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
  std::map<NodeId, Search> searches_;                 // silent members
  std::map<NodeId, Seen> seen_;
  std::map<NodeId, std::string> clients_;  // new client addresses that members reported
};

}  // namespace raftcs::server
