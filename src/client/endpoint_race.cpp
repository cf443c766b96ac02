// endpoint_race.cpp: see endpoint_race.hpp.
#include "client/endpoint_race.hpp"

#include <algorithm>

#include "client/outputs.hpp"

namespace raftcs::client {
namespace {

bool is_led_from(const Cluster* cluster, const Link& link) {
  return cluster != nullptr && cluster->address_of(cluster->leader) == link.endpoint;
}

// Returns a link on which a server of the session has sent its welcome, preferably the leader.
const Link* find_welcomed(const Session& s, const Links& links) {
  const Link* found = nullptr;
  for (const auto& link : links.all()) {
    if (!link->ready || !link->usable || link->for_leader) continue;
    if (!s.who.cluster.is_zero() && s.who.cluster != link->welcome.cluster) continue;
    if (!are_equal(link->credentials, s.options.credentials)) continue;
    if (!s.is_own_address(link->endpoint)) continue;
    if (found == nullptr || is_led_from(link->cluster, *link)) found = link.get();
  }
  return found;
}

}  // namespace

void EndpointRace::begin(const Session& s, const Link& tried, Mono now) {
  const bool may_race =
      state_ == State::idle && !tried.ready && !tried.for_leader && !is_led_from(s.cluster, tried);
  state_ = may_race ? State::waiting : State::decided;
  next_at_ = may_race ? now + kNextEndpointNs : Mono::never();
  redial_at_ = last_member_.empty() ? Mono::never() : now + kRedialNs;
}

const Link* EndpointRace::step(const Session& s, const Link& tried, const Links& links,
                               Outputs& out, Mono now) {
  if (redial_at_ <= now) {
    redial_at_ = now + kRedialNs;
    if (!tried.is_in_handshake()) redial(s, links, out, now);
  }
  if (const Link* last = tried.is_in_handshake() ? nullptr : find_last_member(s, links))
    return last;
  const bool is_due = next_at_ <= now;
  if (is_due) next_at_ = Mono::never();
  if (is_due && !tried.is_in_handshake()) state_ = State::racing;
  if (state_ != State::racing) return nullptr;
  const Link* other = find_welcomed(s, links);
  if (other == nullptr && is_due && !tried.is_in_handshake()) dial_next(s, tried, out, now);
  if (other == nullptr || is_led_from(other->cluster, tried)) return nullptr;
  state_ = State::decided;
  next_at_ = Mono::never();
  return other;
}

void EndpointRace::redial(const Session& s, const Links& links, Outputs& out, Mono now) const {
  if (last_member_.empty() || last_member_ == s.search.route.last) return;
  if (find_last_member(s, links) == nullptr)
    out.unuse(*out.acquire({last_member_, true}, s, now), now);
}

const Link* EndpointRace::find_last_member(const Session& s, const Links& links) const {
  for (const auto& link : links.all()) {
    if (link->endpoint != last_member_ || !link->ready || !link->usable) continue;
    if (link->cluster != s.cluster || link->leads_nowhere() || link->is_dead_end) continue;
    if (!are_equal(link->credentials, s.options.credentials)) continue;
    const NodeId leader = link->cluster->leader.id;
    if (leader ? leader == link->welcome.node : link->is_relayed()) return link.get();
  }
  return nullptr;
}

// The link closes by itself if it stays unused.
void EndpointRace::dial_next(const Session& s, const Link& tried, Outputs& out, Mono now) {
  const Addresses all = s.addresses();
  if (++dialed_ >= all.size()) return;
  const auto is_tried = [&tried](const std::string* each) { return *each == tried.endpoint; };
  const auto first = static_cast<size_t>(std::ranges::find_if(all, is_tried) - all.begin());
  out.unuse(*out.acquire({*all[(first + dialed_) % all.size()]}, s, now), now);
  next_at_ = now + kNextEndpointNs;
}

}  // namespace raftcs::client
