// nearest_reads.cpp: see nearest_reads.hpp.
#include "client/nearest_reads.hpp"

#include <algorithm>
#include <utility>

namespace raftcs::client {
namespace {

constexpr size_t kNearbyMax = 16;  // maximum number of members measured per cluster
constexpr DurationNs kMeasureAgainNs = 5 * kNsPerSecond;  // round-trip measurement interval
constexpr DurationNs kAvoidMemberNs = kNsPerSecond;       // time to avoid a member that refused
constexpr DurationNs kLookAgainNs = kNsPerSecond;         // delay before reconnecting to a member
constexpr DurationNs kStillMeasuringNs = kNsPerSecond;    // a slower member is not near

}  // namespace

void NearestReads::let_go(const Nearby::Member& member, Mono now) {
  Link* const link = links_.find(member.link);
  if (link == nullptr) return;
  link->trip = {};
  out_.unuse(*link, now);
}

// --- choosing a member ----------------------------------------------------------------------

Nearby* NearestReads::nearby_of(Session& s) {
  Nearby*& group = s.nearby.group;
  const bool is_wanted = s.options.reads_nearest || !s.options.reads_from.empty();
  if (group != nullptr || !is_wanted || s.cluster == nullptr) return group;
  for (auto& each : nearby_)
    if (each->cluster == s.cluster && each->pinned == s.options.reads_from &&
        are_equal(each->credentials, s.options.credentials))
      group = each.get();
  if (group == nullptr) {
    nearby_.push_back(std::make_unique<Nearby>());
    group = nearby_.back().get();
    group->cluster = s.cluster;
    group->credentials = s.options.credentials;
    group->pinned = s.options.reads_from;
  }
  ++group->sessions;
  return group;
}

void NearestReads::leave(Session& s, Mono now) {
  Nearby* const nearby = std::exchange(s.nearby.group, nullptr);
  if (nearby == nullptr || --nearby->sessions > 0) return;
  for (const Nearby::Member& m : nearby->members) let_go(m, now);
  std::erase_if(nearby_, [&](const auto& each) { return each.get() == nearby; });
}

// The members may have changed, and connections may have been lost.
void NearestReads::connect_nearby(Session& s, Mono now) {
  Nearby& nearby = *s.nearby.group;
  std::vector<Nearby::Member> members;
  std::vector<wire::MemberInfo> pinned(1);
  pinned[0].client_address = nearby.pinned;
  for (const wire::MemberInfo& m : nearby.pinned.empty() ? nearby.cluster->members : pinned) {
    if (m.client_address.empty() || members.size() >= kNearbyMax) continue;
    Nearby::Member member{m.client_address, 0, {}};
    for (Nearby::Member& known : nearby.members)
      if (known.address == member.address) member = std::exchange(known, {});
    members.push_back(std::move(member));
  }
  for (const Nearby::Member& gone : nearby.members) let_go(gone, now);
  nearby.members = std::move(members);
  for (Nearby::Member& m : nearby.members) {
    if (m.link != 0) continue;
    Link* const link = out_.acquire({m.address}, s, now);
    m.link = link->id;
    link->trip.next_at = std::min(link->trip.next_at, now);
    out_.arm(*link);
  }
  nearby.version = nearby.cluster->version;
  nearby.look_at = Mono::never();
}

// Returns null if queries should go to the session's server. The choice changes only when another
// member is clearly nearer, so that an application's queries mostly see one member.
Link* NearestReads::nearest(Session& s, Mono now) {
  Nearby* const nearby = nearby_of(s);
  if (nearby == nullptr) return nullptr;
  if (nearby->version != nearby->cluster->version || nearby->look_at <= now) connect_nearby(s, now);
  Link* best = nullptr;
  int64_t best_us = 0;
  for (const Nearby::Member& m : nearby->members) {
    Link* const link = m.asked_from <= now ? links_.find(m.link) : nullptr;
    if (link == nullptr || !link->ready || !link->usable || link->cluster != nearby->cluster ||
        (nearby->pinned.empty() && link->overdue.is_avoided(now)) || link->trip.us < 0 ||
        (link->trip.is_open() && now - link->trip.asked > kStillMeasuringNs))
      continue;
    const int64_t us = link->id == nearby->nearest ? link->trip.us * 3 / 4 : link->trip.us;
    if (best != nullptr && us >= best_us) continue;
    best = link;
    best_us = us;
  }
  nearby->nearest = best != nullptr ? best->id : 0;
  return best;
}

// --- measuring round trips --------------------------------------------------------------------

void NearestReads::measure(Link& link, Mono now) {
  if (!link.ready || link.trip.next_at > now) return;
  if (!link.trip.is_open()) link.trip.asked = now;
  link.trip.next_at = now + kMeasureAgainNs;
  out_.send(link, wire::TopologyRequest{});
}

// A topology with changes is probably unsolicited, so it is no sample. Neither is a very slow
// reply, which shows that the server was stalled, not how far away it is.
void NearestReads::measured(Link& link, bool is_news, Mono now) {
  if (!link.trip.is_open()) return;
  const DurationNs took = now - link.trip.asked;
  if (!is_news && took <= kStillMeasuringNs) smooth(&link.trip.us, took / 1000);
  link.trip.asked = Mono::never();
}

// --- unavailable members ----------------------------------------------------------------------

void NearestReads::leave_alone(const Link& link, Mono now) {
  for (auto& nearby : nearby_)
    if (Nearby::Member* m = nearby->find(link.id))
      m->asked_from = now + (nearby->pinned.empty() ? kAvoidMemberNs : kPinnedRetryNs);
}

void NearestReads::link_lost(LinkId id, Mono now) {
  for (auto& nearby : nearby_)
    if (Nearby::Member* m = nearby->find(id)) {
      m->link = 0;
      nearby->look_at = std::min(nearby->look_at, now + kLookAgainNs);
    }
}

void NearestReads::forget_links(const SessionList& sessions) {
  for (const auto& s : sessions)
    if (s) s->nearby = {};
  nearby_.clear();
}

}  // namespace raftcs::client
