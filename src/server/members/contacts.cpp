// contacts.cpp: admission of peer frames and discovery of unknown peers.
//
// Configurations are in the log, so a joining or returning node may get entries from a leader
// outside its configuration (thesis 4.2.1: servers accept requests from unknown members). Replying
// needs an address, so frames to a peer that has been silent start with a contact message holding
// the sender's peer address. A non-member from this cluster becomes a guest: its frames are
// accepted and can be answered until it times out. A removed member stays a guest for a while, so
// that it can be notified.
//
// A member is identified by its disk's incarnation (MB-08): frames that do not match the
// configuration are rejected. If the configuration has none yet, the first incarnation seen is
// accepted, and the leader binds it.
//
// A node that was down may have missed a member's readmission, and reject the very leader that
// would inform it. So it asks the other members whether a newer committed configuration lists that
// incarnation. It trusts only members whose incarnation it knows: otherwise two that lost their
// disks would vouch for each other. If its configuration names neither disk, the first incarnation
// seen counts as known.
//
// A rejected node gets the reason in a contact message to the address it supplied. This affects
// only its log output and status, unless it has another incarnation (eligibility.cpp) or is a copy
// (copies.hpp).
#include "server/members/contacts.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "config/settings.hpp"
#include "raft/membership.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kGuestsMax = 64;
constexpr size_t kRefusalsMax = 8;
constexpr size_t kStrangersMax = 8;
constexpr size_t kIdShown = 8;                             // hex digits of a cluster id in messages
constexpr DurationNs kStrangerKeptNs = 10 * kNsPerSecond;  // spans several greetings
constexpr int kGuestElectionTimeouts = 20;
constexpr DurationNs kRefusalPauseNs = 300 * kNsPerMs;
constexpr DurationNs kRefusalKeptNs = 30 * kNsPerSecond;
constexpr DurationNs kBindSoonNs = 50 * kNsPerMs;
constexpr DurationNs kBindAgainNs = kNsPerSecond;

std::string other_disk_text(NodeId id) {
  const std::string n = to_string(id);
  return "member " + n +
         " is known with another disk; if the old one is lost: raftcs member replace " + n + " " +
         n;
}

std::map<NodeId, std::string> addresses_of(const std::vector<ClusterMember>& members) {
  std::map<NodeId, std::string> addresses;
  for (const ClusterMember& m : members) addresses[m.id] = m.peer_address;
  return addresses;
}

// Returns a connection id for a rejected node, from a range that no member uses.
NodeId slot_id(size_t slot) { return NodeId(UINT64_MAX - slot); }

}  // namespace

Contacts::Contacts(NodeState& node, Standing& standing, Eligibility& eligibility)
    : node_(node),
      standing_(standing),
      eligibility_(eligibility),
      moves_(node.identity.node, node.own, node.options.election_timeout_ns,
             addresses_of(node.options.cluster), node.options.other_place,
             node.options.left_clients),
      began_(node.now) {
  incarnations_[node.identity.node] = node.identity.incarnation;
}

bool Contacts::is_heard(NodeId id, Mono now) const {
  const auto heard = heard_.find(id);
  return heard != heard_.end() && now - heard->second < node_.options.election_timeout_ns;
}

Mono Contacts::heard_at(NodeId id) const {
  const auto heard = heard_.find(id);
  return heard == heard_.end() ? Mono() : heard->second;
}

Uuid Contacts::other_disk_of(NodeId id) const {
  const auto seen = swapped_.find(id);
  return seen == swapped_.end() ? Uuid() : seen->second.incarnation;
}

// --- frame admission ----------------------------------------------------------------------------

bool Contacts::admits(const wire::PeerEnvelope& e, Mono now) {
  if (e.cluster != node_.identity.cluster || e.to != node_.identity.node ||
      e.from == node_.identity.node) {
    if (++node_.counters.foreign_peer == 1 || (node_.counters.foreign_peer & 0xfff) == 0)
      node_.log_line(
          RAFTCS_LOG_WARNING,
          "messages of another cluster or for another node arrive at the peer address (from "
          "node " +
              to_string(e.from) + ", cluster " + e.cluster.hex() + "); dropped");
    return false;
  }
  if (!has_known_disk(e, now)) {
    ++node_.counters.foreign_peer;
    return false;
  }
  hear(e.from, now);
  return true;
}

void Contacts::hear(NodeId peer, Mono now) {
  heard_[peer] = now;
  node_.edit(Owner<Contacts>()).has_heard_a_peer = true;
}

bool Contacts::has_known_disk(const wire::PeerEnvelope& e, Mono now) {
  const raft::Member* member = raft::find_member(node_.raft.membership(), e.from);
  if (member == nullptr) {
    auto guest = guests_.find(e.from);
    if (guest == guests_.end() || guest->second.incarnation != e.incarnation) return false;
    guest->second.heard = now;
    return true;
  }
  Uuid known = member->incarnation;
  if (known.is_zero()) {
    auto [it, fresh] = incarnations_.try_emplace(e.from, e.incarnation);
    known = it->second;
    if (fresh) node_.raft.know_disk(e.from, known);
    if (fresh && node_.leads()) bind_at_ = std::min(bind_at_, now + kBindSoonNs);
  }
  if (known == e.incarnation || RCS_MUTANT("MB-08")) return true;
  if (is_being_admitted()) return true;
  auto vouched = vouched_.find(e.from);
  if (vouched != vouched_.end() && vouched->second == e.incarnation) return true;
  refuse_disk(e, now);
  return false;
}

// Returns whether this node has only configurations from before it was admitted. All incarnations
// in them may have been replaced since, including the leader's, and then no member could vouch for
// the new ones. The node does not vote yet, so it accepts frames from any incarnation.
bool Contacts::is_being_admitted() const {
  if (node_.raft.disk_is_named()) return false;
  const raft::Member* self = node_.self();
  return node_.identity.joined || (self != nullptr && !self->incarnation.is_zero());
}

// Also notifies the member at its configured address: it may still receive the leader's frames.
void Contacts::refuse_disk(const wire::PeerEnvelope& e, Mono now) {
  SwappedDisk& seen = swapped_[e.from];
  const std::string id = to_string(e.from);
  if (seen.incarnation != e.incarnation)
    node_.log_line(
        RAFTCS_LOG_WARNING,
        "node " + id + " came back with another disk (incarnation " + e.incarnation.hex() +
            "); its messages are refused until it is readmitted (raftcs member replace " + id +
            " " + id + "), or another member says that it was. Readmitting needs a leader; " +
            "without one, see 'raftcs explain'");
  seen.incarnation = e.incarnation;
  if (now - seen.told < kRefusalPauseNs) return;
  seen.told = now;
  node_.send_contact(e.from, e.from,
                     {node_.own.peer_address, wire::ContactReason::other_disk,
                      node_.raft.status().membership_index, other_disk_text(e.from)});
  for (const raft::Member& m : node_.raft.membership().members)
    if (m.id != e.from && m.id != node_.identity.node)
      node_.send_contact(m.id, m.id,
                         {node_.own.peer_address, wire::ContactReason::asks_disk,
                          node_.raft.status().membership_index, "", e.from, e.incarnation});
}

void Contacts::disk_asked(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now) {
  if (!admits(e, now)) return;
  const raft::NodeStatus status = node_.raft.status();
  const raft::Member* member = raft::find_member(node_.raft.membership(), c.about);
  // A node asks about itself to learn whether it still has its original disk (eligibility.cpp).
  const bool settled = status.membership_settled || c.about == e.from;
  if (member == nullptr || member->incarnation != c.disk || !settled) return;
  node_.send_contact(e.from, e.from,
                     {node_.own.peer_address, wire::ContactReason::knows_disk,
                      status.membership_index, "", c.about, c.disk});
}

// Returns whether the local configuration was in force at the committed index `known.index`, and
// does not list that incarnation.
bool Contacts::contradicts_commit(const wire::PeerContact& known) const {
  if (known.index > node_.raft.commit_index() || known.index < node_.raft.status().membership_index)
    return false;
  const raft::Member* member = raft::find_member(node_.raft.membership(), known.about);
  return member == nullptr || member->incarnation != known.disk;
}

void Contacts::disk_is_known(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now) {
  if (e.cluster == node_.identity.cluster && contradicts_commit(c)) {
    witness_ = {e.from, now};
    return;
  }
  const raft::Member* witness = raft::find_member(node_.raft.membership(), e.from);
  const raft::Member* member = raft::find_member(node_.raft.membership(), c.about);
  if (e.cluster != node_.identity.cluster || witness == nullptr || member == nullptr ||
      c.disk.is_zero() || c.about == e.from || c.index <= node_.raft.status().membership_index)
    return;
  // Where the configuration names neither disk, a restart would accept the new one anyway.
  const bool are_unnamed = witness->incarnation.is_zero() && member->incarnation.is_zero();
  if (are_unnamed ? !has_known_disk(e, now) : witness->incarnation != e.incarnation) return;
  const auto [it, fresh] = vouched_.insert_or_assign(c.about, c.disk);
  if (fresh)
    node_.log_line(RAFTCS_LOG_INFO, "node " + to_string(c.about) +
                                        " has another disk by the configuration at index " +
                                        to_string(c.index) + ", says node " + to_string(e.from) +
                                        "; its messages are accepted");
}

// --- contacts -----------------------------------------------------------------------------------

DurationNs Contacts::silent_ns(NodeId id, Mono now) const {
  return now - std::max(heard_at(id), began_);
}

void Contacts::look_elsewhere(Mono now) {
  bool is_new = false;
  DurationNs all_silent_ns = now - began_;
  for (const raft::Member& m : node_.view.members.members) {
    if (m.id == node_.identity.node) continue;
    is_new |= moves_.unheard(m, silent_ns(m.id, now), now);
    all_silent_ns = std::min(all_silent_ns, silent_ns(m.id, now));
  }
  moves_.all_peers_silent(all_silent_ns, now);
  if (is_new) update_addresses();
}

void Contacts::send_with_addresses(NodeId peer, wire::PeerContact contact) {
  contact.address = moves_.says().peer_address;
  contact.client_address = moves_.says().client_address;
  node_.send_contact(peer, peer, contact);
}

// `about` is this node's id if the configuration has an outdated client address for it.
void Contacts::say_hello(NodeId peer, Index silent_ms, NodeId about) {
  send_with_addresses(
      peer, {{}, wire::ContactReason::hello, silent_ms, {}, about, {}, {}, node_.start_id});
}

// Requires: frames for `peer` are about to be sent.
void Contacts::greet(NodeId peer, Mono now) {
  const DurationNs pause = node_.options.election_timeout_ns / 2;
  const bool has_moved = moves_.has_moved(peer);  // a new connection may lose the first message
  if (is_heard(peer, now) && !moves_.is_elsewhere(peer) && !has_moved) return;
  auto [it, fresh] = greeted_.try_emplace(peer, now);
  if (!fresh && now - it->second < pause) return;
  it->second = now;
  say_hello(peer,
            Index(std::max<uint64_t>(1, static_cast<uint64_t>(silent_ns(peer, now) / kNsPerMs))));
  if (has_moved) notify_moved(peer);
}

void Contacts::notify_moved(NodeId peer) {
  node_.send_contact(peer, peer, {node_.own.peer_address, wire::ContactReason::moved, Index(), ""});
}

void Contacts::take(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now) {
  switch (c.reason) {
    case wire::ContactReason::hello:
    case wire::ContactReason::heal:  // from another cluster; hello() rejects it
      return hello(e, c, now);
    case wire::ContactReason::asks_disk:
      return disk_asked(e, c, now);
    case wire::ContactReason::knows_disk:
      if (c.about != node_.identity.node) return disk_is_known(e, c, now);
      if (c.disk == node_.identity.incarnation && admits(e, now)) eligibility_.vouched_for();
      return;
    case wire::ContactReason::ready:
      if (admits(e, now)) node_.edit(Owner<Contacts>()).handicaps.erase(e.from);
      return;
    case wire::ContactReason::moved:
      return was_moved(e, now);
    case wire::ContactReason::found:
      return was_found(e, c, now);
    default:
      return was_refused(e, c, now);
  }
}

void Contacts::hello(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now) {
  const bool reachable = config::check_endpoint(c.address, false).is_ok();
  if (e.cluster != node_.identity.cluster) {
    admits(e, now);  // counts and logs the rejection
    met_foreign_node(e, c, now);
    if (reachable)
      refuse(e, c.address, wire::ContactReason::other_cluster,
             "this node belongs to cluster " + node_.identity.cluster.hex() + ", not to cluster " +
                 e.cluster.hex() + " like the data directory of node " + to_string(e.from),
             now);
    return;
  }
  const raft::Member* member = raft::find_member(node_.raft.membership(), e.from);
  if (member != nullptr) {
    if (has_known_disk(e, now)) {
      hear(e.from, now);
      if (!c.index) eligibility_.accepted_by(e.from, now);
      if (reachable) look_for_move(*member, c, now);
    } else if (reachable)
      refuse(e, c.address, wire::ContactReason::other_disk, other_disk_text(e.from), now);
    return;
  }
  if (!reachable) return;
  const raft::NodeStatus status = node_.raft.status();
  if (node_.view.leader && status.membership_settled && !node_.raft.membership().members.empty())
    refuse(e, c.address, wire::ContactReason::not_member,
           "node " + to_string(e.from) + " is not a member of the cluster", now);
  if (!guests_.contains(e.from) && guests_.size() >= kGuestsMax) return;
  guests_[e.from] = {c.address, e.incarnation, now};
  update_addresses();
  if (!standing_.takes_frames()) standing_.ask_to_be_taken_in(e.from);
}

void Contacts::look_for_move(const raft::Member& member, const wire::PeerContact& c, Mono now) {
  const NodeId id = member.id;
  const auto silent =
      static_cast<DurationNs>(std::min<uint64_t>(c.index.value, UINT32_MAX)) * kNsPerMs;
  const bool has_moved = moves_.said(member, {c.address, c.client_address}, silent, now);
  update_addresses();  // the member may have moved, or its search has ended
  // Send this node's address to a member that has not heard from it: both may have moved.
  if (c.index) say_hello(id, Index());
  // Only an answer shows that the announced address works. Behind NAT, it may not.
  const NodeId leader = node_.view.leader;
  const bool answers_elsewhere = !c.index && !has_moved && moves_.has_moved(id);
  if (answers_elsewhere && leader && leader != id && !node_.leads() && !RCS_MUTANT("MB-15"))
    send_with_addresses(leader, {{}, wire::ContactReason::found, Index(), c.address, id});
  if (c.about == id && config::check_endpoint(c.client_address, false).is_ok() &&
      moves_.record_client_address(member, c.client_address) && node_.leads()) {
    node_.log_line(RAFTCS_LOG_INFO, "clients find member " + to_string(id) + " at " +
                                        c.client_address + " now, not at " + member.client_address);
    bind_at_ = std::min(bind_at_, now + kBindSoonNs);
  }
  if (has_moved) accept_move(member, now);
}

void Contacts::accept_move(const raft::Member& member, Mono now) {
  node_.log_line(RAFTCS_LOG_INFO, "member " + to_string(member.id) + " is at " +
                                      addresses_[member.id] + " now; it was unreachable at " +
                                      member.peer_address);
  notify_moved(member.id);
  report_address_at_ = now;
  if (node_.leads()) bind_at_ = std::min(bind_at_, now + kBindSoonNs);
}

// A member that has moved cannot announce that to a leader that has moved too.
void Contacts::was_found(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now) {
  const raft::Member* member = raft::find_member(node_.raft.membership(), c.about);
  if (!admits(e, now) || member == nullptr || c.about == node_.identity.node ||
      !config::check_endpoint(c.text, false).is_ok() ||
      !moves_.found(*member, c.text, silent_ns(c.about, now), now))
    return;
  update_addresses();
  accept_move(*member, now);
}

void Contacts::was_moved(const wire::PeerEnvelope& e, Mono now) {
  if (!admits(e, now)) return;
  const bool is_news = moves_.move_reported();
  node_.edit(Owner<Contacts>()).own = moves_.own();
  if (is_news && node_.leads()) bind_at_ = std::min(bind_at_, now + kBindSoonNs);
}

// Each rejected address has one connection. The first frame may be lost while it connects.
void Contacts::refuse(const wire::PeerEnvelope& e, const std::string& address,
                      wire::ContactReason reason, const std::string& text, Mono now,
                      const Uuid& start_id) {
  auto it = std::find_if(refusals_.begin(), refusals_.end(),
                         [&](const Refusal& r) { return r.address == address; });
  if (it == refusals_.end()) {
    if (refusals_.size() >= kRefusalsMax) return;
    size_t slot = 0;
    while (std::any_of(refusals_.begin(), refusals_.end(),
                       [&](const Refusal& r) { return r.slot == slot; }))
      ++slot;
    it = refusals_.insert(refusals_.end(), {address, slot, Mono(), now});
    node_.out.peer_addresses.push_back({slot_id(slot), address});
  }
  it->asked = now;
  if (now - it->sent < kRefusalPauseNs) return;
  it->sent = now;
  const Index index = node_.raft.status().membership_index;
  node_.send_contact(slot_id(it->slot), e.from,
                     {node_.own.peer_address, reason, index, text, {}, {}, {}, start_id});
}

// Handles another node's report that it rejects this node's frames. A report based on an older
// configuration than this node's proves nothing.
void Contacts::was_refused(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now) {
  const bool own_cluster = e.cluster == node_.identity.cluster;
  if (c.reason == wire::ContactReason::other_cluster ? own_cluster : !own_cluster) return;
  if (c.reason == wire::ContactReason::not_member &&
      c.index <= node_.raft.status().membership_index)
    return;
  if (c.reason == wire::ContactReason::other_cluster) met_foreign_node(e, c, now);
  std::string text = "node " + to_string(e.from) + " refuses this one: " + c.text;
  if (c.reason == wire::ContactReason::not_member) text += ". Stop it, or add it again";
  if (c.reason == wire::ContactReason::other_disk) eligibility_.other_disk_reported();
  standing_.refused(c, std::move(text));
}

// Starting one host without the member list creates two clusters, and both serve. One has the
// other's address, so both can detect and report this.
void Contacts::met_foreign_node(const wire::PeerEnvelope& e, const wire::PeerContact& c, Mono now) {
  if (!config::check_endpoint(c.address, false).is_ok()) return;
  if (!strangers_.contains(e.from) && strangers_.size() >= kStrangersMax) return;
  Stranger& stranger = strangers_[e.from];
  stranger.heard = now;
  std::string text = "node " + to_string(e.from) + " at " + c.address + " is in cluster " +
                     e.cluster.hex().substr(0, kIdShown);
  if (text == stranger.text) return;
  stranger.text = std::move(text);
  report_foreign_nodes();
  node_.log_line(RAFTCS_LOG_WARNING, node_.why(Trouble::other_cluster).text());
}

void Contacts::report_foreign_nodes() {
  std::string text;
  for (const auto& [id, stranger] : strangers_) text += stranger.text + ", ";
  node_.set(Trouble::other_cluster);
  if (!text.empty())
    node_.set(
        Trouble::other_cluster,
        {RAFTCS_ERR_WRONG_CLUSTER,
         text + "and this node is in " + node_.identity.cluster.hex().substr(0, kIdShown) +
             ". Was one started on an empty directory without --cluster, or with another "
             "list? Stop that one, move its directory away, and start it with the list of the "
             "others"});
  node_.update_health();
}

void Contacts::sweep(Mono now) {
  if (std::erase_if(strangers_,
                    [&](const auto& s) { return now - s.second.heard > kStrangerKeptNs; }) > 0)
    report_foreign_nodes();
  if (now - witness_.heard > kStrangerKeptNs) witness_ = {};
  const DurationNs kept = kGuestElectionTimeouts * node_.options.election_timeout_ns;
  const size_t gone =
      std::erase_if(guests_, [&](const auto& g) { return now - g.second.heard > kept; });
  if (gone > 0) update_addresses();
  std::erase_if(refusals_, [&](const Refusal& r) {
    if (now - r.asked <= kRefusalKeptNs) return false;
    node_.out.peer_addresses.push_back({slot_id(r.slot), ""});
    return true;
  });
  std::erase_if(heard_, [&](const auto& p) {  // members stay: their silence is reported
    return now - p.second > kept && raft::find_member(node_.view.members, p.first) == nullptr;
  });
  std::erase_if(greeted_, [&](const auto& p) { return now - p.second > kept; });
  std::erase_if(node_.edit(Owner<Contacts>()).little_space,
                [&](const auto& p) { return node_.has_space(p.first, now); });
}

// --- peer connections ---------------------------------------------------------------------------

void Contacts::update_addresses() {
  std::map<NodeId, std::string> wanted;
  for (const auto& [id, guest] : guests_) wanted[id] = guest.address;
  for (const raft::Member& m : node_.view.members.members)
    if (m.id != node_.identity.node) {
      const std::string* moved_to = moves_.address_of(m.id);
      wanted[m.id] = moved_to != nullptr ? *moved_to : m.peer_address;
    }
  for (const auto& [id, address] : addresses_)
    if (!wanted.contains(id)) node_.out.peer_addresses.push_back({id, ""});
  for (const auto& [id, address] : wanted)
    if (auto it = addresses_.find(id); it == addresses_.end() || it->second != address)
      node_.out.peer_addresses.push_back({id, address});
  addresses_ = std::move(wanted);
}

void Contacts::membership_changed(const raft::Membership& before, Mono now) {
  vouched_.clear();  // the configuration now lists them, or they are requested again
  for (const raft::Member& old : before.members) {
    const raft::Member* m = raft::find_member(node_.view.members, old.id);
    if (old.id == node_.identity.node) continue;
    // Forget what was learned about the member's previous incarnation.
    if (m == nullptr || m->incarnation != old.incarnation) {
      if (m == nullptr || !old.incarnation.is_zero()) incarnations_.erase(old.id);
      swapped_.erase(old.id);
    }
    if (m == nullptr) guests_[old.id] = {old.peer_address, old.incarnation, now};
  }
  for (const raft::Member& m : node_.view.members.members) guests_.erase(m.id);
  moves_.forget_settled(node_.view.members);
  node_.edit(Owner<Contacts>()).own = moves_.own();
  report_address_at_ = now;
  update_addresses();
  eligibility_.update();
  standing_.update();
}

// --- configuration updates by the leader --------------------------------------------------------

void Contacts::tick(Mono now) {
  if (now >= report_address_at_) report_addresses(now);
  if (now >= bind_at_) bind_disks(now);
}

void Contacts::report_addresses(Mono now) {
  const raft::Member* self = node_.self();
  const NodeId leader = node_.view.leader;
  const bool follows = leader && leader != node_.identity.node;
  bool is_outdated = self != nullptr && moves_.has_left_clients(*self);
  if (is_outdated && follows) say_hello(leader, Index(), node_.identity.node);
  for (const auto& [id, address] : addresses_) {
    if (!moves_.has_moved(id)) continue;
    is_outdated = true;
    if (follows && id != leader) say_hello(id, Index(1));  // the leader learns of its answer
  }
  report_address_at_ = is_outdated && node_.can_take_part() ? now + kBindAgainNs : Mono::never();
}

// The initial members do not know each other's incarnations. The leader writes those it has seen
// into the configuration. From then on, a wiped or swapped disk is detected (MB-08).
void Contacts::bind_disks(Mono now) {
  const Mono again = now + kBindAgainNs;
  bind_at_ = node_.leads() ? again : Mono::never();  // retry if the leader is not serving
  if (!node_.serving() || node_.stopping) return;
  bind_at_ = Mono::never();
  raft::Membership m = node_.raft.membership();
  bool unknown = false, fresh = false;
  for (raft::Member& member : m.members) {
    if (!member.incarnation.is_zero()) continue;
    auto it = incarnations_.find(member.id);
    if (it == incarnations_.end()) {
      unknown = true;
      continue;
    }
    member.incarnation = it->second;
    fresh = true;
  }
  raft::Membership corrected = m;
  if (moves_.correct(&corrected)) {
    m = std::move(corrected);
    fresh = true;
  }
  Index index;
  Term term;
  raft::Refusal refusal = raft::Refusal::none;
  if (fresh) refusal = node_.raft.propose_membership(m, now, &index, &term);
  if (unknown || refusal != raft::Refusal::none) bind_at_ = again;
}

}  // namespace raftcs::server
