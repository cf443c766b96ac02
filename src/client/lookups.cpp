// lookups.cpp: queries. They change nothing, so the engine sends one again whenever an answer
// may not come: on another link, or after NOT_LEADER, NO_LEADER and BUSY (QRY-05, QRY-06).
// They go to the nearest member, if the session wants that and one is near (nearby.cpp). Else
// linearizable ones need the bound session; stale ones, and those with bounds, go on any welcomed
// link of the session (channel 0 while it is not bound), so they work without a leader.
#include <utility>

#include "client/core.hpp"

namespace raftcs::client {

using Stage = PendingCall::Stage;

constexpr size_t kReasonBytesMax = 4'096;                 // as of a reason for a command
constexpr DurationNs kLookForNearNs = 100 * kNsPerMs;  // while a query finds nobody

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
  if (s.queries.ready.empty() || s.queries.held_until != Mono::never()) return;
  Link* const near = nearest(s, now);
  const bool is_outside = near != nullptr && (near != s.link || !s.bound());
  const bool is_pinned = !s.options.reads_from.empty();
  Link* const link = is_outside || is_pinned ? near : s.link;
  size_t kept = 0;
  for (uint64_t correlation : s.queries.ready) {
    const uint32_t slot = calls_.find(correlation);
    if (slot == 0 || calls_.at(slot).stage != Stage::waiting) continue;
    PendingCall& c = calls_.at(slot);
    if (link == nullptr || !link->ready || (!is_outside && !s.bound() && !needs_no_leader(c))) {
      s.queries.ready[kept++] = correlation;
      continue;
    }
    if (too_large(*link, c.payload)) {  // a frame over what a server reads gets no answer at all
      end_call(s, slot, RAFTCS_ERR_TOO_LARGE, kNotApplied, too_large_text(*link, c.payload));
      continue;
    }
    send_query(s, *link, is_outside, c, correlation);
    expect(*link, now);
    uint32_t& out = is_outside ? s.queries.outside : s.queries.inflight;
    if (out++ == 0) (is_outside ? s.queries.outside_at : s.queries.answered_at) = now;
    if (!is_outside && s.bound()) s.contact.sent(now);
  }
  s.queries.ready.resize(kept);
  // Somebody may be near soon, whether a server is found for the session or not.
  if (kept > 0 && s.nearby != nullptr)
    s.queries.held_until = now + (is_pinned ? kPinnedRetryNs : kLookForNearNs);
}

// With bounds it counts as linearizable for servers that know none.
void Core::send_query(const Session& s, Link& link, bool is_outside, PendingCall& c,
                      uint64_t correlation) {
  wire::Query m;
  m.channel = s.bound() && !is_outside ? s.channel : 0;
  m.correlation = correlation;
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
    c.stage = Stage::waiting;
  }
  s.queries.inflight = 0;
  if (s.calls.first != 0) ready_queries(s);
}

void Core::no_longer_sent(Session& s, const PendingCall& c) {
  Link* const link = c.is_outside ? links_.find(c.link) : s.link;
  if (link != nullptr) answered(*link);  // else it is being dropped
  --(c.is_outside ? s.queries.outside : s.queries.inflight);
}

void Core::ask_again(Session& s, uint32_t slot) {
  PendingCall& c = calls_.at(slot);
  no_longer_sent(s, c);
  c.stage = Stage::waiting;
  s.queries.ready.push_back(calls_.correlation(slot));
  mark(s);
}

// A server that lives has not answered for long: it may hang in another query.
void Core::outside_stalled(Session& s, Mono now) {
  for (uint32_t slot = s.calls.first; slot != 0; slot = calls_.at(slot).after) {
    const PendingCall& c = calls_.at(slot);
    if (!c.is_outside || c.stage != Stage::sent) continue;
    if (const Link* link = links_.find(c.link)) leave_alone(*link, now);
    ask_again(s, slot);
  }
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
  const uint32_t slot = calls_.find(m.correlation);
  if (slot == 0) return;
  PendingCall& c = calls_.at(slot);
  if (c.admin || c.link != link.id) return;
  const bool here = c.stage == Stage::sent;
  // A member that cannot bind the session says so first, and its link is left. What it has applied
  // is an answer to a stale query all the same; without a leader it is the only one there is.
  const bool late = c.stage == Stage::waiting && needs_no_leader(c);
  if (!here && !(late && m.status == RAFTCS_OK)) return;
  Session& s = session(c.session);
  if (here) (c.is_outside ? s.queries.outside_at : s.queries.answered_at) = now;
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
      if (c.is_outside) return leave_alone(link, now);
      hold(s, &s.queries.held_until, m.retry_after_ms, now);
      return;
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
