// lookups.cpp: queries. They change nothing, so the engine sends one again whenever an answer
// may not come: on another link, or after NOT_LEADER, NO_LEADER and BUSY (QRY-05, QRY-06).
// They go to the nearest member, if the session wants that and one is near (nearby.cpp). Else
// linearizable ones need the bound session; while there is none, stale ones and those with bounds
// go to any member, independently of the search for the leader.
#include <algorithm>
#include <tuple>
#include <utility>

#include "client/core.hpp"

namespace raftcs::client {

using Stage = PendingCall::Stage;

constexpr size_t kReasonBytesMax = 4'096;                 // as of a reason for a command
constexpr DurationNs kLookForNearNs = 100 * kNsPerMs;  // while a query finds nobody
constexpr DurationNs kLeaderFirstNs = 300 * kNsPerMs;
constexpr DurationNs kDialAgainNs = 500 * kNsPerMs;
// A query that is unanswered for this long also goes to another member. It doubles each time.
constexpr DurationNs kOverdueNs = kNsPerSecond;
constexpr DurationNs kOverdueMinNs = 20 * kNsPerMs;
constexpr DurationNs kAvoidedNs = 60 * kNsPerSecond;  // in case the overdue query was lost

// A cluster with full disks opens no session, but its leader still answers queries.
static bool goes_without_session(const Session& s, const PendingCall& c) {
  return s.searching() && (needs_no_leader(c) || s.search.trouble() == RAFTCS_ERR_RESOURCE_LIMIT);
}

void Core::query(Session& s, Engine::Call&& call) {
  if (!admit(s, EventKind::query_reply, call)) return;
  PendingCall c;
  c.session = s.handle;
  c.op_id = call.op_id;
  c.tag = call.tag;
  c.deadline = call.deadline;
  c.consistency = call.consistency;
  c.max_age_ms = call.max_age_ms;
  c.min_index = call.min_index;
  c.service = std::move(call.service);
  c.payload = std::move(call.payload);
  const uint32_t slot = calls_.add(&s.calls, std::move(c));
  count_in(s, call.deadline);
  s.queries.ready.push_back(calls_.correlation(slot));
  mark(s);
}

void Core::flush_queries(Session& s, Mono now) {
  if (s.queries.ready.empty() || (s.bound() && s.queries.held_until != Mono::never())) return;
  Link* const near = nearest(s, now);
  bool needs_members = false;
  size_t kept = 0;
  for (uint64_t correlation : s.queries.ready) {
    const uint32_t slot = calls_.find(correlation);
    if (slot == 0 || calls_.at(slot).stage != Stage::waiting) continue;
    const PendingCall& c = calls_.at(slot);
    Link* const link = link_for(s, c, near, now);
    // Also after a failed attempt: a better member may not be connected yet.
    needs_members |= (link == nullptr || c.link != 0) && goes_without_session(s, c);
    if (link == nullptr)
      s.queries.ready[kept++] = correlation;
    else if (too_large(*link, c.payload))  // a frame over what a server reads gets no answer at all
      end_call(s, slot, RAFTCS_ERR_TOO_LARGE, kNotApplied, too_large_text(*link, c.payload));
    else
      send_query(s, *link, slot, now);
  }
  s.queries.ready.resize(kept);
  if (needs_members) dial_all(s, now);
  const DurationNs pause_ns = s.options.reads_from.empty() ? kLookForNearNs : kPinnedRetryNs;
  // Somebody may be near soon, whether a server is found for the session or not.
  if (kept > 0 && (needs_members || s.nearby != nullptr))
    s.queries.look_at = std::min(s.queries.look_at, now + pause_ns);
}

// Null: the query waits.
Link* Core::link_for(Session& s, const PendingCall& c, Link* near, Mono now) {
  if (near != nullptr || !s.options.reads_from.empty()) return near;
  if (s.bound()) return s.link;
  if (!goes_without_session(s, c)) return nullptr;
  Link* const link = any_member(s, c, now);
  if (link != nullptr) s.who.cluster = link->welcome.cluster;
  return link;
}

// A query tries the connected members in turn, and pauses before each further round.
Link* Core::any_member(const Session& s, const PendingCall& c, Mono now) const {
  const auto rank = [&](const Link& l) {
    return std::tuple(l.id <= c.link, now < l.avoided_until,
                      l.cluster->leader.id != l.welcome.node);
  };
  const bool is_new = !s.was_bound && now - s.opened_at < kLeaderFirstNs;
  Link* best = nullptr;
  for (const auto& link : links_.all()) {
    if (!link->ready || !link->usable || link->leads_nowhere()) continue;
    if (!s.who.cluster.is_zero() && s.who.cluster != link->welcome.cluster) continue;
    if (link->id <= c.link && now < c.retry_at) continue;
    if (link.get() != s.link) {
      if (!are_equal(link->credentials, s.options.credentials)) continue;
      if (!is_own_address(s, link->endpoint)) continue;
      // A new client that is on its way to the leader reads there, as it will later.
      const NodeId leader = link->cluster->leader.id;
      if (is_new && leader && leader != link->welcome.node) continue;
    }
    if (best == nullptr || rank(*link) < rank(*best)) best = link.get();
  }
  return best;
}

// The links close by themselves when no query uses them. A new client first gives its search a
// moment, which usually finds the leader.
void Core::dial_all(Session& s, Mono now) {
  Mono& dial_at = s.queries.dial_at;
  if (dial_at == Mono::never())
    dial_at = s.search.trouble() == RAFTCS_OK ? now + kLookForNearNs : now;
  if (now < dial_at) return;
  dial_at = now + kDialAgainNs;
  for (const std::string* address : addresses(s)) unuse(*acquire({*address}, s, now), now);
}

// With bounds it counts as linearizable for servers that know none.
void Core::send_query(Session& s, Link& link, uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  const bool is_outside = !s.bound() || &link != s.link;
  wire::Query m;
  m.channel = is_outside ? 0 : s.channel;
  m.correlation = calls_.correlation(slot);
  m.service = c.service;
  m.payload = c.payload;
  m.max_age_ms = c.max_age_ms;
  m.min_index = c.min_index;
  if (m.min_index) m.cluster = s.who.cluster;
  if (!m.has_bounds()) m.consistency = c.consistency;
  send(link, std::move(m));
  c.stage = Stage::sent;
  c.link = link.id;
  c.is_outside = is_outside;
  expect(link, now);
  if (is_outside) {
    ++s.queries.outside;
    ++link.users;
  } else {
    if (s.queries.inflight++ == 0) s.queries.answered_at = now;
    s.contact.sent(now);
  }
  c.retry_at = Mono::never();
  if (!is_outside && s.nearby == nullptr) return;
  if (c.backoff_ns == 0)  // leave another member time to answer before the deadline
    c.backoff_ns = std::clamp((c.deadline - now) / 2, kOverdueMinNs, kOverdueNs);
  c.retry_at = now + c.backoff_ns;
  s.queries.overdue_at = std::min(s.queries.overdue_at, c.retry_at);
}

void Core::ready_queries(Session& s) {
  s.queries.ready.clear();
  for (uint32_t slot = s.calls.first; slot != 0; slot = calls_.at(slot).after) {
    const PendingCall& c = calls_.at(slot);
    if (!c.admin && c.stage == Stage::waiting) s.queries.ready.push_back(calls_.correlation(slot));
  }
}

void Core::requeue_queries(Session& s) {
  for (uint32_t slot = s.calls.first; slot != 0; slot = calls_.at(slot).after) {
    PendingCall& c = calls_.at(slot);
    if (c.admin || c.is_outside || c.stage != Stage::sent) continue;
    answered(*s.link);  // of no interest any more
    c.retry_at = {};
    c.stage = Stage::waiting;
  }
  s.queries.inflight = 0;
  if (s.calls.first == 0) return;
  ready_queries(s);
  mark(s);
}

void Core::no_longer_sent(Session& s, const PendingCall& c) {
  Link* const link = c.is_outside ? links_.find(c.link) : s.link;
  if (link != nullptr) answered(*link);  // else it is being dropped
  if (link != nullptr && c.is_outside) unuse(*link, link->heard);
  --(c.is_outside ? s.queries.outside : s.queries.inflight);
}

void Core::ask_again(Session& s, uint32_t slot) {
  PendingCall& c = calls_.at(slot);
  no_longer_sent(s, c);
  c.stage = Stage::waiting;
  c.retry_at = {};
  s.queries.ready.push_back(calls_.correlation(slot));
  mark(s);
}

// Judged query by query: a member whose replica hangs still answers for its other services.
void Core::resend_overdue(Session& s, Mono now) {
  Mono next = Mono::never();
  for (uint32_t slot = s.calls.first; slot != 0; slot = calls_.at(slot).after) {
    PendingCall& c = calls_.at(slot);
    if (c.admin || c.stage != Stage::sent) continue;
    if (Link* const link = c.retry_at <= now ? links_.find(c.link) : nullptr) {
      link->overdue_query = calls_.correlation(slot);
      link->avoided_until = now + kAvoidedNs;
      if (goes_without_session(s, c)) dial_all(s, now);
      const Link* const other = link_for(s, c, nearest(s, now), now);
      const bool may_be_lost = c.is_outside && 2 * c.backoff_ns > kStallMinNs;
      c.backoff_ns = std::min(2 * c.backoff_ns, kAvoidedNs);
      c.retry_at = now + c.backoff_ns;
      if (other != link || may_be_lost) ask_again(s, slot);
    }
    if (c.stage == Stage::sent) next = std::min(next, c.retry_at);
  }
  s.queries.overdue_at = std::max(next, now + kOverdueMinNs);
}

void Core::end_call(Session& s, uint32_t slot, raftcs_status_t status, int32_t outcome,
                    std::string text, Bytes data) {
  const EventKind kind = calls_.at(slot).admin ? EventKind::admin_reply : EventKind::query_reply;
  Event& e = emit(s, kind, status, std::move(text));
  const uint64_t correlation = calls_.correlation(slot);
  const PendingCall c = calls_.take(&s.calls, slot);
  --s.counters.outstanding;
  ++s.counters.completed;
  e.outcome = outcome;
  e.tag = c.tag;
  e.op_id = c.op_id;
  e.data = std::move(data);
  if (c.admin) {
    leave_link(c, correlation, {});
  } else if (c.stage == Stage::sent) {
    no_longer_sent(s, c);
  }
}

void Core::end_calls(Session& s, raftcs_status_t status, const char* text, bool admins_too) {
  for (uint32_t slot = s.calls.first; slot != 0;) {
    const PendingCall& c = calls_.at(slot);
    const uint32_t after = c.after;
    if (!c.admin || admins_too)
      end_call(s, slot, status, may_be_done(c) ? kUnknown : kNotApplied, text);
    slot = after;
  }
  s.queries.ready.clear();
}

void Core::expire_calls(Session& s, Mono now, Mono* earliest) {
  for (uint32_t slot = s.calls.first; slot != 0;) {
    const PendingCall& c = calls_.at(slot);
    const uint32_t after = c.after;
    if (c.deadline > now) {
      *earliest = std::min(*earliest, c.deadline);
    } else {
      end_call(s, slot, RAFTCS_ERR_TIMED_OUT, may_be_done(c) ? kUnknown : kNotApplied,
               late_text(s, c));
    }
    slot = after;
  }
}

void Core::on_query_response(Link& link, wire::QueryResponse& m, Mono now) {
  if (m.correlation == link.overdue_query) link.avoided_until = {};
  const uint32_t slot = calls_.find(m.correlation);
  if (slot == 0) return;
  PendingCall& c = calls_.at(slot);
  if (c.admin) return;
  const bool here = c.stage == Stage::sent && c.link == link.id;
  // A slow query may have gone to several members. The first result counts.
  const bool late = c.backoff_ns != 0 || needs_no_leader(c);
  if (!here && !(late && m.status == RAFTCS_OK)) return;
  Session& s = session(c.session);
  if (here && !c.is_outside) s.queries.answered_at = now;
  switch (m.status) {
    case RAFTCS_ERR_NOT_LEADER:
      // So it serves nobody here.
      if (!c.is_outside && s.bound() && c.consistency != wire::Consistency::stale) {
        s.cluster->doubt(link.welcome.node);
        leave(s, usable_hint(s, m.leader, link, now), Fate::abandoned, now);
        return;
      }
      [[fallthrough]];
    case RAFTCS_ERR_NO_LEADER:
    case RAFTCS_ERR_BUSY:
    case RAFTCS_ERR_DROPPED:
      if (s.cluster != nullptr) s.cluster->advise(m.leader);
      ask_again(s, slot);
      c.retry_at = now + std::max(kLookForNearNs, retry_after(m.retry_after_ms));
      if (c.is_outside) return leave_alone(link, now);
      hold(s, &s.queries.held_until, m.retry_after_ms, now);
      return;
    case RAFTCS_ERR_PLUGIN_FAILED:  // perhaps only on that member: one more is asked
      if (!c.is_outside || !s.bound() || !std::exchange(c.hint_credit, false)) break;
      ask_again(s, slot);
      return leave_alone(link, now);
    case RAFTCS_ERR_SESSION_EXPIRED:
      if (!s.bound() || c.is_outside) break;
      return expired(s, Fate::abandoned, now);
    default:
      break;
  }
  const bool ok = m.status == RAFTCS_OK;
  const bool is_served = ok && here && !c.is_outside && s.bound();
  if (ok) s.pause.reset();
  std::string why;  // a server says it in the place of the result
  if (!ok) why = m.result.size() <= kReasonBytesMax ? m.result.str() : std::string();
  if (!ok && why.empty()) why = "the query was refused";
  end_call(s, slot, m.status, ok ? kApplied : kNotApplied, std::move(why), std::move(m.result));
  Event& e = effects_.events.back();
  e.app_code = m.app_code;
  e.index = m.index.value;
  if (is_served) {
    s.progressed = true;
    s.contact.heard(now);
  }
}

}  // namespace raftcs::client
