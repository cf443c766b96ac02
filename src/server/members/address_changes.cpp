// address_changes.cpp: see address_changes.hpp.
#include "server/members/address_changes.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::server {
namespace {

// A restarted member is reachable much sooner. Accepting a move too early is dangerous: the leader
// would record the announced address even if the member is unreachable there.
constexpr int kElectionTimeoutsToMove = 3;
// This is twice as long, so that the member accepts this node's move within one search period.
// Otherwise two members that alternate between addresses could miss each other forever.
constexpr int kElectionTimeoutsToSearch = 6;
// This is long enough to announce one address during a whole cycle of the search.
constexpr int kElectionTimeoutsToSay = 12;

bool share_an_address(const raft::Member& a, const raft::Member& b) {
  return a.peer_address == b.peer_address || a.peer_address == b.client_address ||
         a.client_address == b.peer_address || a.client_address == b.client_address;
}

bool is_taken(const raft::Membership& membership, const raft::Member& member) {
  return std::any_of(
      membership.members.begin(), membership.members.end(),
      [&](const raft::Member& m) { return m.id != member.id && share_an_address(m, member); });
}

}  // namespace

// --- this node ----------------------------------------------------------------------------------

void AddressChanges::all_peers_silent(DurationNs silent_ns, Mono now) {
  const DurationNs patience = kElectionTimeoutsToSay * timeout_ns_;
  if (other_.peer_address.empty() || silent_ns < patience || now - said_since_ < patience) return;
  says_other_ = !says_other_;
  said_since_ = now;
}

bool AddressChanges::move_reported() {
  if (std::exchange(says_other_, false)) std::swap(own_, other_);
  return !std::exchange(has_moved_, true);
}

bool AddressChanges::has_left_clients(const raft::Member& self) const {
  return self.client_address != own_.client_address &&
         std::find(left_clients_.begin(), left_clients_.end(), self.client_address) !=
             left_clients_.end();
}

// --- others -------------------------------------------------------------------------------------

bool AddressChanges::said(const raft::Member& member, const Place& place, DurationNs silent_ns,
                          Mono now) {
  const DurationNs patience = kElectionTimeoutsToMove * timeout_ns_;
  const auto search = searches_.extract(member.id);
  const bool was_elsewhere = !search.empty() && search.mapped().is_elsewhere;
  if (place.peer_address == member.peer_address) {
    const auto before = seen_.extract(member.id);
    return was_elsewhere || (!before.empty() && before.mapped().is_taken);
  }
  if (was_elsewhere && started_with_.at(member.id) == place.peer_address) {
    seen_[member.id] = {place, now, true};
    return true;
  }
  Seen& seen = seen_[member.id];
  if (seen.place.peer_address != place.peer_address) seen = {place, now, false};
  seen.place.client_address = place.client_address;
  if (seen.is_taken || silent_ns < patience || now - seen.since < patience) return false;
  return seen.is_taken = true;
}

bool AddressChanges::found(const raft::Member& member, const std::string& peer_address,
                           DurationNs silent_ns, Mono now) {
  if (peer_address == member.peer_address || has_moved(member.id) ||
      silent_ns < kElectionTimeoutsToMove * timeout_ns_)
    return false;
  searches_.erase(member.id);
  seen_[member.id] = {{peer_address, {}}, now, true};
  return true;
}

bool AddressChanges::record_client_address(const raft::Member& member, const std::string& address) {
  if (address.empty() || address == member.client_address) return false;
  std::string& known = clients_[member.id];
  return std::exchange(known, address) != address;
}

bool AddressChanges::unheard(const raft::Member& member, DurationNs silent_ns, Mono now) {
  const auto other = started_with_.find(member.id);
  const auto seen = seen_.find(member.id);
  if (other == started_with_.end() || other->second == member.peer_address ||
      (seen != seen_.end() && seen->second.is_taken))
    return false;
  const auto search = searches_.find(member.id);
  const bool is_new = search == searches_.end();
  if (silent_ns < kElectionTimeoutsToMove * timeout_ns_ ||
      (!is_new && now - search->second.since < kElectionTimeoutsToSearch * timeout_ns_))
    return false;
  searches_[member.id] = {now, is_new || !search->second.is_elsewhere};
  return true;
}

const std::string* AddressChanges::address_of(NodeId id) const {
  if (const auto seen = seen_.find(id); seen != seen_.end() && seen->second.is_taken)
    return &seen->second.place.peer_address;
  return is_elsewhere(id) ? &started_with_.at(id) : nullptr;
}

// --- the configuration --------------------------------------------------------------------------

// A single-node cluster uses its own addresses, because no other member can report the move.
Place AddressChanges::place_of(const raft::Member& member, bool is_alone) const {
  Place place{member.peer_address, member.client_address};
  Place known;
  if (member.id == self_) {
    if (has_moved_ || is_alone) known = own_;
    if (has_left_clients(member)) known.client_address = own_.client_address;
  } else {
    if (has_moved(member.id)) known = seen_.at(member.id).place;
    if (const auto said = clients_.find(member.id); said != clients_.end())
      known.client_address = said->second;
  }
  if (!known.peer_address.empty()) place.peer_address = known.peer_address;
  if (!known.client_address.empty()) place.client_address = known.client_address;
  return place;
}

bool AddressChanges::correct(raft::Membership* membership) const {
  const raft::Membership before = *membership;
  for (raft::Member& member : membership->members) {
    const Place place = place_of(member, membership->members.size() == 1);
    member.peer_address = place.peer_address;
    member.client_address = place.client_address;
  }
  for (size_t i = 0; i < before.members.size();) {
    raft::Member& member = membership->members[i];
    if (member == before.members[i] || !is_taken(*membership, member)) {
      ++i;
      continue;
    }
    member = before.members[i];
    i = 0;  // the reverted member may now conflict with another
  }
  return !(*membership == before);
}

void AddressChanges::forget_settled(const raft::Membership& membership) {
  std::erase_if(seen_, [&](const auto& seen) {
    const raft::Member* member = raft::find_member(membership, seen.first);
    return member == nullptr || member->peer_address == seen.second.place.peer_address;
  });
  clients_.clear();  // a member whose address is still wrong reports it again
  const raft::Member* self = raft::find_member(membership, self_);
  if (self == nullptr) return;
  // The members reached this node at the other address, and the leader has recorded it.
  if (says_other_ && self->peer_address == other_.peer_address) move_reported();
  if (self->peer_address == own_.peer_address) has_moved_ = false;
}

}  // namespace raftcs::server
