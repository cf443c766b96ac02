// offers.cpp: see offers.hpp.
//
// A round ends when every member of the current configuration has replied: new members are asked
// too, removed ones are ignored, and one that returns with a new disk is asked again. Messages may
// be lost, so requests are retried. The apply thread replies, after a scan for new files and ahead
// of queued entries: a node whose state machine is waiting for a plugin must still reply.
#include "server/services/offers.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/crc32c.hpp"
#include "raft/membership.hpp"
#include "server/services/address_space.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kAskAgainNs = 200 * kNsPerMs;
constexpr size_t kAskersMax = 1024;  // requests of peers that wait for the apply thread

bool asks_only_for(const wire::PeerOffers& request, std::string_view type) {
  return request.types.size() == 1 && request.types.front().type == type;
}

bool is_listed_as_voter(const NodeState& node) {
  const raft::Member* self = raft::find_member(node.raft.membership(), node.identity.node);
  return self != nullptr && self->role == raft::MemberRole::voter;
}

uint32_t checksum_of(const rsm::ServiceCapabilities& declared) {
  const std::string text = std::to_string(declared.flags) + " " +
                           std::to_string(declared.retry_code) + " " + declared.retry_prefix;
  return crc32c(0, text.data(), text.size());
}

}  // namespace

void Offers::ask(std::vector<std::string> types, DurationNs patience, Absent absent, Done done) {
  const uint64_t number = ++count_;
  Round& round = rounds_[number];
  round.types = std::move(types);
  round.asks_level =
      std::find(round.types.begin(), round.types.end(), rsm::kLevelType) != round.types.end();
  round.until = node_.now + patience;
  round.skip_at = node_.now + node_.options.election_timeout_ns;
  round.absent = absent;
  round.done = std::move(done);
  node_.out.apply.push_back(ApplyFindOffers{number, round.types});
  ask_missing(number, round, node_.now);
}

void Offers::ask_level_until(IsEnough is_enough, DurationNs patience, Done done) {
  ask({rsm::kLevelType}, patience, Absent::wait, std::move(done));
  rounds_.at(count_).is_enough = std::move(is_enough);
}

void Offers::ask_one(NodeId member, const std::string& type, DurationNs patience, OneDone done) {
  const uint64_t number = ++count_;
  Round& round = rounds_[number];
  round.types = {type};
  round.only = member;
  round.until = node_.now + patience;
  round.absent = Absent::wait;
  round.done = [type, done = std::move(done)](const OffersByType& offers, Mono now) {
    done(offers.at(type), now);
  };
  ask_missing(number, round, node_.now);
}

void Offers::send(NodeId to, const wire::PeerOffers& offers) {
  if (!node_.can_take_part()) return;
  node_.out.peer_frames.push_back({to, wire::encode_peer_offers(node_.envelope(to), offers)});
}

void Offers::ask_missing(uint64_t number, Round& round, Mono now) {
  round.again_at = now + kAskAgainNs;
  wire::PeerOffers question{false, number, {}};
  for (const std::string& type : round.types) question.types.push_back({type, 0, 0, false, {}});
  for (const raft::Member& m : node_.raft.membership().members)
    if (m.id != node_.identity.node && round.asks(m) && answer_of(round, m) == nullptr)
      send(m.id, question);
}

const Offers::Answer* Offers::answer_of(const Round& round, const raft::Member& member) const {
  const auto found = round.answers.find(member.id);
  if (found == round.answers.end()) return nullptr;
  const bool same = member.incarnation.is_zero() || member.incarnation == found->second.disk;
  return same ? &found->second : nullptr;
}

// Only the leader knows which members are reachable. Any other node waits for all of them.
bool Offers::is_complete(const Round& round, Mono now) const {
  if (round.is_enough && round.is_enough(by_type(round))) return true;
  const bool knows = node_.leads() && round.absent == Absent::skip_soon && now >= round.skip_at;
  const std::set<NodeId> up = knows ? node_.members_up() : std::set<NodeId>();
  const std::vector<raft::Member>& members = node_.raft.membership().members;
  return std::all_of(members.begin(), members.end(), [&](const raft::Member& m) {
    return !round.asks(m) || answer_of(round, m) != nullptr || (knows && !up.contains(m.id));
  });
}

// --- answers ------------------------------------------------------------------------

// Requires: the caller has checked that the sender's frames are accepted.
void Offers::take(const wire::PeerEnvelope& e, wire::PeerOffers&& o) {
  if (o.answers) {
    const auto round = rounds_.find(o.round);
    if (round == rounds_.end()) return;
    round->second.answers[e.from] = {e.incarnation, std::move(o.types)};
    if (is_complete(round->second, node_.now)) end(o.round, node_.now);
    return;
  }
  // A witness has no apply thread. That of a voter may be busy, while a leader below the lowest
  // feature level waits for this reply before it serves. A stalled learner must stay silent,
  // because the reply lets it become a voter.
  if (node_.identity.witness || (asks_only_for(o, rsm::kLevelType) && is_listed_as_voter(node_)))
    return send(e.from, {true, o.round, {{rsm::kLevelType, 1, rsm::kLevelMax, false, {}}}});
  if (const auto vote = o.types.size() == 1 && vote_on ? vote_on(o.types[0].type) : std::nullopt)
    return send(e.from, {true, o.round, {*vote}});
  const bool waits = std::any_of(askers_.begin(), askers_.end(), [&](const auto& a) {
    return a.second.from == e.from && a.second.round == o.round;
  });
  if (waits || askers_.size() >= kAskersMax) return;
  ApplyFindOffers job{++count_, {}};
  for (wire::TypeOffer& t : o.types) job.types.push_back(std::move(t.type));
  askers_[job.token] = {e.from, o.round};
  node_.out.apply.push_back(std::move(job));
}

void Offers::found(OffersFound&& found, Mono now) {
  for (wire::TypeOffer& offer : found.types) {
    if (offer.max != 0 && node_.environment.capabilities_of)
      offer.capabilities = checksum_of(node_.environment.capabilities_of(offer.type));
    if (offer.type == kAddressSpaceOffer && node_.environment.free_address_space_bytes)
      offer.max = address_space_version(node_.environment.free_address_space_bytes());
  }
  if (const auto asker = askers_.extract(found.token)) {
    for (wire::TypeOffer& type : found.types) {
      const std::optional<std::string> version = plugin_of ? plugin_of(type.type) : std::string();
      if (!version) return;
      type.plugin = *version;
    }
    return send(asker.mapped().from, {true, asker.mapped().round, std::move(found.types)});
  }
  const auto round = rounds_.find(found.token);
  if (round == rounds_.end()) return;
  round->second.answers[node_.identity.node] = {node_.identity.incarnation, std::move(found.types)};
  if (is_complete(round->second, now)) end(found.token, now);
}

void Offers::end(uint64_t number, Mono now) {
  const auto round = rounds_.extract(number);
  round.mapped().done(by_type(round.mapped()), now);
}

OffersByType Offers::by_type(const Round& round) const {
  OffersByType all;
  const std::set<NodeId> up = node_.members_up();
  for (const std::string& type : round.types) {
    MemberOffers& offers = all[type];
    for (const raft::Member& m : node_.raft.membership().members) {
      if (!round.asks(m) || (m.witness && type != rsm::kLevelType)) continue;
      MemberOffer one;
      one.id = m.id;
      one.heard = !node_.leads() || up.contains(m.id);
      if (const Answer* answer = answer_of(round, m)) {
        one.told = true;
        for (const wire::TypeOffer& t : answer->types)
          if (t.type == type) {
            one.min = t.min;
            one.max = t.max;
            one.replaced = t.replaced;
            one.plugin = t.plugin;
            one.capabilities = t.capabilities;
          }
      }
      offers.push_back(one);
    }
  }
  return all;
}

// --- time ---------------------------------------------------------------------------

Mono Offers::next() const {
  Mono at = Mono::never();
  for (const auto& [number, round] : rounds_) at = std::min({at, round.until, round.again_at});
  return at;
}

void Offers::tick(Mono now) {
  std::vector<uint64_t> over;
  for (auto& [number, round] : rounds_) {
    if (now >= round.until || is_complete(round, now))
      over.push_back(number);
    else if (now >= round.again_at)
      ask_missing(number, round, now);
  }
  for (const uint64_t number : over) end(number, now);
}

void Offers::stop(Mono now) {
  while (!rounds_.empty()) end(rounds_.begin()->first, now);
}

}  // namespace raftcs::server
