// nearby.cpp: see nearby.hpp.
#include <utility>

#include "client/core.hpp"

namespace raftcs::client {
namespace {

constexpr size_t kNearbyMax = 16;                         // members of a cluster that are measured
constexpr DurationNs kMeasureAgainNs = 5 * kNsPerSecond;  // the way to each
constexpr DurationNs kLeftAloneNs = kNsPerSecond;         // who did not answer
constexpr DurationNs kLookAgainNs = kNsPerSecond;         // for who could not be reached
constexpr DurationNs kStillMeasuringNs = kNsPerSecond;    // then it takes too long to be near

}  // namespace

void Core::let_go(const Nearby::Member& member, Mono now) {
  Link* const link = links_.find(member.link);
  if (link == nullptr) return;
  link->trip = {};
  unuse(*link, now);
}

// --- who is near ----------------------------------------------------------------------------

Nearby* Core::nearby_of(Session& s) {
  const bool is_wanted = s.options.reads_nearest || !s.options.reads_from.empty();
  if (s.nearby != nullptr || !is_wanted || s.cluster == nullptr) return s.nearby;
  for (auto& each : nearby_)
    if (each->cluster == s.cluster && each->pinned == s.options.reads_from &&
        are_equal(each->credentials, s.options.credentials))
      s.nearby = each.get();
  if (s.nearby == nullptr) {
    nearby_.push_back(std::make_unique<Nearby>());
    s.nearby = nearby_.back().get();
    s.nearby->cluster = s.cluster;
    s.nearby->credentials = s.options.credentials;
    s.nearby->pinned = s.options.reads_from;
  }
  ++s.nearby->sessions;
  return s.nearby;
}

void Core::leave_nearby(Session& s, Mono now) {
  Nearby* const nearby = std::exchange(s.nearby, nullptr);
  if (nearby == nullptr || --nearby->sessions > 0) return;
  for (const Nearby::Member& m : nearby->members) let_go(m, now);
  std::erase_if(nearby_, [&](const auto& each) { return each.get() == nearby; });
}

// The members may have changed, and connections may have been lost.
void Core::connect_nearby(Session& s, Mono now) {
  Nearby& nearby = *s.nearby;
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
    Link* const link = acquire({m.address}, s, now);
    m.link = link->id;
    link->trip.next_at = std::min(link->trip.next_at, now);
    arm(*link);
  }
  nearby.version = nearby.cluster->version;
  nearby.look_at = Mono::never();
}

// Null: queries go to whoever serves the session. Another member is chosen only when it is clearly
// nearer, so that queries of one program mostly see one member.
Link* Core::nearest(Session& s, Mono now) {
  Nearby* const nearby = nearby_of(s);
  if (nearby == nullptr) return nullptr;
  if (nearby->version != nearby->cluster->version || nearby->look_at <= now) connect_nearby(s, now);
  Link* best = nullptr;
  int64_t best_us = 0;
  for (const Nearby::Member& m : nearby->members) {
    Link* const link = m.asked_from <= now ? links_.find(m.link) : nullptr;
    if (link == nullptr || !link->ready || !link->usable || link->cluster != nearby->cluster ||
        (nearby->pinned.empty() && now < link->avoided_until) || link->trip.us < 0 ||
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

// --- how near ---------------------------------------------------------------------------------

void Core::measure(Link& link, Mono now) {
  if (!link.trip.is_open()) link.trip.asked = now;
  link.trip.next_at = now + kMeasureAgainNs;
  send(link, wire::TopologyRequest{});
}

// A topology that brings news was hardly asked for. One that took so long says that the server
// stood still, not how far away it is.
void Core::measured(Link& link, bool is_news, Mono now) {
  if (!link.trip.is_open()) return;
  const DurationNs took = now - link.trip.asked;
  if (!is_news && took <= kStillMeasuringNs) smooth(&link.trip.us, took / 1000);
  link.trip.asked = Mono::never();
}

// --- who does not answer ----------------------------------------------------------------------

void Core::leave_alone(const Link& link, Mono now) {
  for (auto& nearby : nearby_)
    if (Nearby::Member* m = nearby->find(link.id))
      m->asked_from = now + (nearby->pinned.empty() ? kLeftAloneNs : kPinnedRetryNs);
}

// Its queries go elsewhere. They change nothing, so it does no harm if it answers them yet.
void Core::ask_others(Link& link, Mono now) {
  leave_alone(link, now);
  for (auto& s : sessions_) {
    if (!s || s->queries.outside == 0) continue;
    for (uint32_t slot = s->calls.first; slot != 0; slot = calls_.at(slot).after) {
      PendingCall& c = calls_.at(slot);
      if (c.is_outside && c.stage == PendingCall::Stage::sent && c.link == link.id)
        ask_again(*s, slot);
    }
  }
}

void Core::nearby_lost(LinkId id, Mono now) {
  for (auto& nearby : nearby_)
    if (Nearby::Member* m = nearby->find(id)) {
      m->link = 0;
      nearby->look_at = std::min(nearby->look_at, now + kLookAgainNs);
    }
}

}  // namespace raftcs::client
