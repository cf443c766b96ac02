// relay_routes.cpp: see relay_routes.hpp.
#include "client/relay_routes.hpp"

#include <algorithm>
#include <string>

namespace raftcs::client {
namespace {

constexpr DurationNs kDirectConnectNs =
    1 * kNsPerSecond;  // direct connect timeout if a relay exists
constexpr DurationNs kRetryDirectMinNs = 1 * kNsPerSecond;
constexpr DurationNs kRetryDirectMaxNs = 30 * kNsPerSecond;
constexpr DurationNs kClosedNs = 10 * kNsPerSecond;

}  // namespace

void Detours::close(const Cluster& cluster, const Way& way, NodeId to, Mono now) {
  open(cluster, way);
  std::erase_if(closed_, [&](const Closed& c) { return c.until <= now; });
  closed_.push_back({&cluster, way, to, now + kClosedNs});
}

void Detours::open(const Cluster& cluster, const Way& way) {
  std::erase_if(closed_, [&](const Closed& c) { return c.cluster == &cluster && c.way == way; });
}

bool Detours::is_closed(const Cluster& cluster, const Way& way, NodeId to, Mono now) const {
  return std::any_of(closed_.begin(), closed_.end(), [&](const Closed& c) {
    return c.cluster == &cluster && c.way == way && c.to == to && now < c.until;
  });
}

// Returns a route through a connected member, preferably one that already relays. Empty: none.
Way Detours::way_through_member(const Cluster& cluster, NodeId leader,
                                const net::CredentialsPtr& credentials, Mono now) const {
  Way found;
  for (const auto& link : links_.all()) {
    if (!link->ready || !link->usable || !link->is_own_way || link->cluster != &cluster ||
        !are_equal(link->credentials, credentials))
      continue;
    if (link->is_relayed() && link->welcome.node == leader && !link->leads_nowhere())
      return link->way();
    const Way way{link->endpoint, true};
    if (!link->for_leader && link->welcome.node != leader && !is_closed(cluster, way, leader, now))
      found = way;
  }
  return found;
}

Way Detours::way_to(const Cluster& cluster, const wire::LeaderHint& leader,
                    const net::CredentialsPtr& credentials, Mono now) const {
  if (!leader.id) return {};
  Way straight{cluster.address_of(leader)};
  if (!straight.empty() && !is_closed(cluster, straight, leader.id, now)) return straight;
  const Way detour = way_through_member(cluster, leader.id, credentials, now);
  return detour.empty() ? straight : detour;
}

// For a bound session (the caller is then an admin call), its server is the leader. Use the address
// that reached it: the advertised one may be unreachable from here.
Way Detours::leader_for(const Session& s, Mono now) const {
  if (s.bound()) return s.link->way();
  if (s.cluster == nullptr) return {};
  return way_to(*s.cluster, s.cluster->leader, s.options.credentials, now);
}

Way Detours::redirect_of(const Link& link, Mono now) const {
  const wire::LeaderHint& leader = link.cluster->leader;
  if (!leader.id || leader.id == link.welcome.node) return {};
  const Way way = way_to(*link.cluster, leader, link.credentials, now);
  return way == link.way() ? Way() : way;
}

// `tried` got no response. If it was a route to the leader, returns another one, or an empty way.
Way Detours::find_detour(const Cluster* cluster, const Way& tried,
                         const net::CredentialsPtr& credentials, Mono now) {
  if (cluster == nullptr || !cluster->leader.id) return {};
  const wire::LeaderHint leader = cluster->leader;
  if (!tried.is_relayed && cluster->address_of(leader) != tried.address) return {};
  close(*cluster, tried, leader.id, now);
  const Way other = way_to(*cluster, leader, credentials, now);
  return other == tried ? Way() : other;
}

// Returns the connect timeout. `full` is the timeout of the whole attempt.
DurationNs Detours::connect_ns(const Session& s, const Way& way, DurationNs full, Mono now) const {
  if (s.cluster == nullptr || way.is_relayed || !s.cluster->leader.id ||
      s.cluster->address_of(s.cluster->leader) != way.address)
    return full;
  const bool has_detour =
      !way_through_member(*s.cluster, s.cluster->leader.id, s.options.credentials, now).empty();
  return has_detour ? std::min(full, kDirectConnectNs) : full;
}

// Requires: the link was welcomed just now.
bool Detours::welcomed(Link& link, Mono now) {
  const Cluster& cluster = *link.cluster;
  if (link.is_relayed()) {
    link.direct.pause_ns = kRetryDirectMinNs;
    link.direct.at = now + link.direct.pause_ns;
    out_.arm(link);
    return false;
  }
  const wire::LeaderHint& leader = cluster.leader;
  const bool leads = leader.id == link.welcome.node;
  link.is_dead_end = link.for_leader && !leads;
  if (link.is_dead_end) return false;
  link.for_leader = false;
  if (leads || !leader.id)
    open(cluster, link.way());
  else if (cluster.address_of(leader) == link.endpoint)  // from here, it reaches another server
    close(cluster, link.way(), leader.id, now);
  return true;
}

// Alternates between the leader's advertised address and each other known address, because the
// leader may have one that it does not advertise.
const Link* Detours::try_straight(Link& link, const Session* user, Mono now) {
  link.direct.at = now + link.direct.pause_ns;
  link.direct.pause_ns = std::min(2 * link.direct.pause_ns, kRetryDirectMaxNs);
  if (user == nullptr) return nullptr;
  const Session& s = *user;
  const Addresses all = s.addresses();
  const size_t turn = link.direct.turn++;
  const std::string address = turn % 2 == 0 ? link.cluster->address_of({link.welcome.node, {}})
                                            : *all[turn / 2 % all.size()];
  if (address.empty() || address == link.endpoint) return nullptr;
  Link& straight = *out_.acquire({address}, s, now);
  out_.unuse(straight, now);
  return straight.ready && !straight.is_relayed() ? &straight : nullptr;
}

bool Detours::replaces(const Link& straight, const Link& other) {
  return other.is_relayed() && other.cluster == straight.cluster &&
         other.welcome.node == straight.welcome.node &&
         are_equal(other.credentials, straight.credentials);
}

void Detours::relay_ended(Link& link) {
  link.for_leader = link.is_past = false;
  link.direct.at = Mono::never();
}

}  // namespace raftcs::client
