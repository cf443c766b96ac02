// lookups.cpp: see lookups.hpp.
#include "client/lookups.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "wire/call_user.hpp"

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
bool Queries::goes_without_session(const Session& s, const PendingCall& c) {
  // A watch waits for a session that may return, because its method may depend on it.
  if (c.watch)
    return s.phase == Phase::lost ||
           (s.searching() && s.search.trouble() == RAFTCS_ERR_RESOURCE_LIMIT);
  return s.searching() &&
         (c.query.needs_no_leader() || s.search.trouble() == RAFTCS_ERR_RESOURCE_LIMIT);
}

// A typed client begins by asking for the service's methods. They do not depend on the session, so
// that query travels with the request to open it. Callers may take any reply as a sign that the
// session is open, so the reply is held until then.
bool Queries::may_go_early(const Session& s, const PendingCall& c) {
  constexpr std::string_view kMethodsQuery = "\x91\xa8$methods";
  return !s.was_bound && !c.watch && c.payload.view() == kMethodsQuery &&
         !goes_without_session(s, c) && !s.nearby.is_used();
}

void Queries::deliver_early_reply(Session& s, uint32_t slot) {
  const wire::QueryResponse m = *calls_.at(slot).query.early_reply;
  Event& e = end(s, slot, RAFTCS_OK, kApplied, {}, m.result);
  e.index = m.index.value;
}

void Queries::add(Session& s, Engine::Call&& call, Mono now) {
  if (call.watch) call.deadline = call.watch->begin(call.deadline, now);
  PendingCall c;
  c.session = s.handle;
  c.op_id = call.op_id;
  c.tag = call.tag;
  c.deadline = call.deadline;
  c.query.submitted_at = now;
  c.query.routing = call.routing;
  const OwnWrites::Read read = s.own_writes().plan(call);
  c.query.consistency = read.consistency;
  c.query.max_age_ms = read.max_age_ms;
  c.query.min_index = read.min_index;
  c.query.closes = read.closes;
  c.service = std::move(call.service);
  c.payload = std::move(call.payload);
  c.watch = std::move(call.watch);
  const uint32_t slot = calls_.add(&s.calls, std::move(c));
  s.count_in(call.deadline);
  s.queries.ready.push_back(calls_.correlation(slot));
  out_.mark(s);
}

void Queries::send_ready(Session& s, Mono now) {
  if (s.bound() && s.queries.held_until != Mono::never()) return;
  Link* const near = nearest_.nearest(s, now);
  bool needs_members = false;
  size_t kept = 0;
  for (uint64_t correlation : s.queries.ready) {
    const uint32_t slot = calls_.find(correlation);
    if (slot == 0 || calls_.at(slot).stage != Stage::waiting) continue;
    const PendingCall& c = calls_.at(slot);
    if (c.watch && now < c.watch->paused_until()) {
      s.queries.look_at = std::min(s.queries.look_at, c.watch->paused_until());
      s.queries.ready[kept++] = correlation;
      continue;
    }
    if (c.query.early_reply && s.bound()) {
      deliver_early_reply(s, slot);
      continue;
    }
    if (c.query.routing == Routing::unless_leaderless && s.searching()) {
      const raftcs_status_t trouble = s.search.trouble();
      if (trouble == RAFTCS_ERR_NO_LEADER || trouble == RAFTCS_ERR_UNREACHABLE) {
        end(s, slot, RAFTCS_ERR_NO_LEADER, kNotApplied, s.search.trouble_text());
        continue;
      }
      s.queries.look_at = std::min(s.queries.look_at, now + kLookForNearNs);
    }
    Link* const link = link_for(s, c, near, now);
    if (c.watch && link != nullptr && link->too_large(c.payload)) c.watch->refused(now);
    // Also after a failed attempt: a better member may not be connected yet.
    needs_members |= (link == nullptr || c.link != 0) && goes_without_session(s, c);
    if (link == nullptr)
      s.queries.ready[kept++] = correlation;
    else if (link->too_large(c.payload))  // a frame over what a server reads gets no answer at all
      end(s, slot, RAFTCS_ERR_TOO_LARGE, kNotApplied, link->too_large_text(c.payload));
    else if (RefusedQueries* refused = refused_like(s, c))
      refused->waiting[c.op_id] = correlation;
    else
      send_query(s, *link, slot, now);
  }
  s.queries.ready.resize(kept);
  if (needs_members) dial_all(s, now);
  const DurationNs pause_ns = s.options.reads_from.empty() ? kLookForNearNs : kPinnedRetryNs;
  // Somebody may be near soon, whether a server is found for the session or not.
  if (kept > 0 && (needs_members || s.nearby.is_used()))
    s.queries.look_at = std::min(s.queries.look_at, now + pause_ns);
}

static std::string_view service_of(const PendingCall& c) {
  return std::string_view(c.service).substr(0, c.service.find(wire::kUserMark));
}

RefusedQueries* Queries::refused_like(Session& s, const PendingCall& c) {
  if (s.queries.refused.empty() || c.watch) return nullptr;
  const auto found = s.queries.refused.find(service_of(c));
  return found == s.queries.refused.end() ? nullptr : &found->second;
}

void Queries::wait_for_room(Session& s, uint32_t slot, uint64_t retry_after_ms, Mono now) {
  PendingCall& c = calls_.at(slot);
  RefusedQueries& refused = s.queries.refused[std::string(service_of(c))];
  refused.waiting[c.op_id] = calls_.correlation(slot);
  no_longer_sent(s, c);
  c.stage = Stage::waiting;
  s.hold(&refused.probe_at, retry_after_ms, random_, now);
  out_.mark(s);
}

void Queries::send_refused(Session& s, Mono now) {
  for (auto& [service, refused] : s.queries.refused) {
    refused.probe_if_due(now);
    release(s, refused, now);
    if (!refused.waiting.empty()) s.queries.look_at = std::min(s.queries.look_at, refused.probe_at);
  }
  std::erase_if(s.queries.refused, [](const auto& each) { return each.second.waiting.empty(); });
}

void Queries::release(Session& s, RefusedQueries& refused, Mono now) {
  for (auto& waiting = refused.waiting; !waiting.empty(); waiting.erase(waiting.begin())) {
    const uint32_t slot = calls_.find(waiting.begin()->second);
    if (slot == 0 || calls_.at(slot).stage != Stage::waiting) continue;
    const PendingCall& c = calls_.at(slot);
    const Deadline deadline{c.query.submitted_at, c.deadline};
    if (waiting.size() > 1 && s.is_too_late(deadline, refused.latency_ns, now)) {
      Event& e = end(s, slot, RAFTCS_ERR_BUSY, kNotApplied, given_up_text(c.last_refusal.view()));
      mark_too_late(&e, deadline.at, now);
      continue;
    }
    Link* const link = refused.room == 0 ? nullptr : link_for(s, c, nearest_.nearest(s, now), now);
    if (link == nullptr) return;
    --refused.room;
    send_query(s, *link, slot, now);
  }
}

// Null: the query waits.
Link* Queries::link_for(Session& s, const PendingCall& c, Link* near, Mono now) {
  const bool reads_elsewhere = near != nullptr || !s.options.reads_from.empty();
  if (reads_elsewhere && c.query.routing != Routing::to_leader) return near;
  if (s.bound()) return s.link;
  if (s.phase == Phase::asking && c.link == 0 && may_go_early(s, c)) return s.link;
  if (!goes_without_session(s, c)) return nullptr;
  Link* const link = any_member(s, c, now);
  if (link != nullptr) s.meet_cluster(link->welcome.cluster);
  return link;
}

// A query tries the connected members in turn, and pauses before each further round.
Link* Queries::any_member(const Session& s, const PendingCall& c, Mono now) const {
  const auto rank = [&](const Link& l) {
    return std::tuple(l.id <= c.link, l.overdue.is_avoided(now),
                      l.cluster->leader.id != l.welcome.node);
  };
  const bool is_new = !s.was_bound && now - s.opened_at < kLeaderFirstNs;
  Link* best = nullptr;
  for (const auto& link : links_.all()) {
    if (!link->ready || !link->usable || link->leads_nowhere()) continue;
    if (!s.who.cluster.is_zero() && s.who.cluster != link->welcome.cluster) continue;
    if (link->id <= c.link && now < c.query.retry_at) continue;
    if (link.get() != s.link) {
      if (!are_equal(link->credentials, s.options.credentials)) continue;
      if (!s.is_own_address(link->endpoint)) continue;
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
void Queries::dial_all(Session& s, Mono now) {
  Mono& dial_at = s.queries.dial_at;
  if (dial_at == Mono::never())
    dial_at = s.search.trouble() == RAFTCS_OK ? now + kLookForNearNs : now;
  if (now < dial_at) return;
  dial_at = now + kDialAgainNs;
  for (const std::string* address : s.addresses())
    out_.unuse(*out_.acquire({*address}, s, now), now);
}

// With bounds it counts as linearizable for servers that know none.
void Queries::send_query(Session& s, Link& link, uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  const bool is_outside = !s.bound() || &link != s.link;
  wire::Query m;
  m.channel = is_outside ? 0 : s.channel;
  m.correlation = calls_.correlation(slot);
  m.service = c.service;
  m.payload = c.payload;
  m.max_age_ms = c.query.max_age_ms;
  m.min_index = c.query.min_index;
  m.may_move = is_outside && s.options.reads_from.empty();
  if (c.watch) c.watch->complete(&m, s.handle, link.welcome.cluster, now);
  const auto wait_ns = static_cast<DurationNs>(m.watch.wait_ms) * kNsPerMs;
  if (!c.watch) m.watch.wait_ms = Deadline{now, c.deadline}.remaining_ms(now);
  if (m.min_index) m.cluster = s.who.cluster;
  if (!m.has_bounds()) m.consistency = c.query.consistency;
  out_.send(link, std::move(m));
  c.stage = Stage::sent;
  c.link = link.id;
  c.query.is_outside = is_outside;
  c.query.sent_at = now;
  out_.expect(link, now);
  if (is_outside) {
    ++s.queries.outside;
    ++link.users;
  } else {
    if (s.queries.inflight++ == 0) s.queries.answered_at = now;
    s.sent_other_than_command(now);
  }
  c.query.retry_at = Mono::never();
  if (!is_outside && !s.nearby.is_used()) return;
  if (c.query.backoff_ns == 0)  // leave another member time to answer before the deadline
    c.query.backoff_ns = std::clamp((c.deadline - now) / 2, kOverdueMinNs, kOverdueNs);
  c.query.retry_at = now + wait_ns + c.query.backoff_ns;
  s.queries.overdue_at = std::min(s.queries.overdue_at, c.query.retry_at);
}

void Queries::ready_all(Session& s) {
  s.queries.ready.clear();
  s.queries.refused.clear();
  for (uint32_t slot = s.calls.first; slot != 0; slot = calls_.at(slot).after) {
    const PendingCall& c = calls_.at(slot);
    if (!c.admin && c.stage == Stage::waiting) s.queries.ready.push_back(calls_.correlation(slot));
  }
}

void Queries::requeue(Session& s) {
  for (uint32_t slot = s.calls.first; slot != 0; slot = calls_.at(slot).after) {
    PendingCall& c = calls_.at(slot);
    if (c.admin || c.query.is_outside || c.stage != Stage::sent) continue;
    s.link->answered();  // of no interest any more
    c.query.retry_at = {};
    c.stage = Stage::waiting;
  }
  s.queries.inflight = 0;
  if (s.calls.first == 0) return;
  ready_all(s);
  out_.mark(s);
}

void Queries::no_longer_sent(Session& s, const PendingCall& c) {
  Link* const link = c.query.is_outside ? links_.find(c.link) : s.link;
  if (link != nullptr) link->answered();  // else it is being dropped
  if (link != nullptr && c.query.is_outside) out_.unuse(*link, link->heard);
  --(c.query.is_outside ? s.queries.outside : s.queries.inflight);
}

void Queries::ask_again(Session& s, uint32_t slot) {
  PendingCall& c = calls_.at(slot);
  no_longer_sent(s, c);
  c.stage = Stage::waiting;
  c.query.retry_at = {};
  s.queries.ready.push_back(calls_.correlation(slot));
  out_.mark(s);
}

// Judged query by query: a member whose replica hangs still answers for its other services.
void Queries::resend_overdue(Session& s, Mono now) {
  Mono next = Mono::never();
  for (uint32_t slot = s.calls.first; slot != 0; slot = calls_.at(slot).after) {
    PendingCall& c = calls_.at(slot);
    if (c.admin || c.stage != Stage::sent) continue;
    if (Link* const link = c.query.retry_at <= now ? links_.find(c.link) : nullptr) {
      link->overdue.correlation = calls_.correlation(slot);
      link->overdue.avoided_until = now + kAvoidedNs;
      if (goes_without_session(s, c)) dial_all(s, now);
      const Link* const other = link_for(s, c, nearest_.nearest(s, now), now);
      const bool may_be_lost = c.query.is_outside && 2 * c.query.backoff_ns > kStallMinNs;
      c.query.backoff_ns = std::min(2 * c.query.backoff_ns, kAvoidedNs);
      c.query.retry_at = now + c.query.backoff_ns;
      if (other != link || may_be_lost) ask_again(s, slot);
    }
    if (c.stage == Stage::sent) next = std::min(next, c.query.retry_at);
  }
  s.queries.overdue_at = std::max(next, now + kOverdueMinNs);
}

void Queries::tick(Session& s, Mono now) {
  for (Mono* until : {&s.queries.held_until, &s.queries.look_at}) {
    if (*until > now) continue;
    *until = Mono::never();
    out_.mark(s);
  }
  if (s.queries.overdue_at <= now) resend_overdue(s, now);
}

Event& Queries::end(Session& s, uint32_t slot, raftcs_status_t status, int32_t outcome,
                    std::string text, Bytes data) {
  Event& e = out_.complete(s, calls_.at(slot), status, outcome, std::move(text));
  e.data = std::move(data);
  const PendingCall c = calls_.take(&s.calls, slot);
  if (c.stage == Stage::sent) no_longer_sent(s, c);
  return e;
}

void Queries::session_lost(Session& s, Mono now) {
  nearest_.leave(s, now);
  ready_all(s);
  if (!s.queries.ready.empty()) out_.mark(s);
}

void Queries::session_closed(Session& s, Mono now) {
  s.queries = {};
  nearest_.leave(s, now);
}

bool Queries::continues_watch(Session& s, uint32_t slot, wire::QueryResponse& m, Mono now) {
  PendingCall& c = calls_.at(slot);
  if (c.watch->has_result(m)) {
    c.deadline = c.watch->confirmed(now);
    c.query.backoff_ns = 0;
    ask_again(s, slot);
    return true;
  }
  if (m.digest == 0 && m.status == RAFTCS_OK) {  // it was answered as an ordinary query
    m.status = RAFTCS_ERR_UNSUPPORTED;
    m.app_code = 0;
    m.result = Bytes::copy("only the queries of a table service can be watched");
  }
  if (m.digest == 0) c.watch->refused(now);
  return false;
}

Queries::SessionNews Queries::on_response(Link& link, wire::QueryResponse& m, Mono now) {
  if (m.correlation == link.overdue.correlation) link.overdue.avoided_until = {};
  const uint32_t slot = calls_.find(m.correlation);
  if (slot == 0) return {};
  PendingCall& c = calls_.at(slot);
  if (c.admin) return {};
  const bool here = c.stage == Stage::sent && c.link == link.id;
  // A slow query may have gone to several members. The first result counts.
  const bool late = !c.watch && (c.query.backoff_ns != 0 || c.query.needs_no_leader());
  if (!here && !(late && m.status == RAFTCS_OK)) return {};
  Session& s = *sessions_[c.session - 1];
  if (may_go_early(s, c)) {  // after any failure, it is asked again within the session
    if (m.status == RAFTCS_OK && m.app_code == 0)
      c.query.early_reply = std::make_unique<wire::QueryResponse>(std::move(m));
    if (here) ask_again(s, slot);
    return {};
  }
  if (here && !c.query.is_outside) s.queries.answered_at = now;
  // The last attempt of a query that was put off has almost no time, so even an idle server may
  // shed it. The query then expires with the reason for its wait.
  if (m.retry_after_ms == wire::kNeverAgain && !c.last_refusal.empty() &&
      c.deadline <= now + kClientTripNs)
    return {};
  const bool is_put_off = m.status == RAFTCS_ERR_BUSY || m.status == RAFTCS_ERR_NOT_LEADER;
  c.last_refusal = is_put_off ? m.result : Bytes();
  if (c.watch && m.status == RAFTCS_ERR_BUSY && m.digest != 0) {  // its method has yet to run
    c.watch->raise_min_index(m.index);
    ask_again(s, slot);
    return {};
  }
  const bool has_no_other_member = !c.query.is_outside || !s.options.reads_from.empty();
  if (m.status == RAFTCS_ERR_BUSY && m.retry_after_ms != 0 && !c.watch && has_no_other_member) {
    wait_for_room(s, slot, m.retry_after_ms, now);
    return {};
  }
  switch (m.status) {
    case RAFTCS_ERR_NOT_LEADER:
      // So it serves nobody here.
      if (!c.query.is_outside && s.bound() && c.query.consistency != wire::Consistency::stale)
        return {SessionNews::Kind::not_leader, &s};
      [[fallthrough]];
    case RAFTCS_ERR_NO_LEADER:
    case RAFTCS_ERR_BUSY:
    case RAFTCS_ERR_DROPPED:
      if (s.cluster != nullptr) s.cluster->advise(m.leader);
      ask_again(s, slot);
      c.query.retry_at = now + std::max(kLookForNearNs, retry_after(m.retry_after_ms));
      if (c.query.is_outside) {
        nearest_.leave_alone(link, now);
      } else {
        s.hold(&s.queries.held_until, m.retry_after_ms, random_, now);
        out_.arm(s);
      }
      return {};
    case RAFTCS_ERR_PLUGIN_FAILED:  // perhaps only on that member: one more is asked
      if (m.digest != 0) break;
      if (has_no_other_member || !s.bound() || !std::exchange(c.query.may_retry_failure, false))
        break;
      ask_again(s, slot);
      nearest_.leave_alone(link, now);
      return {};
    case RAFTCS_ERR_SESSION_EXPIRED:
      if (!s.bound() || c.query.is_outside) break;
      return {SessionNews::Kind::expired, &s};
    default:
      break;
  }
  if (c.watch && continues_watch(s, slot, m, now)) return {};
  const bool ok = m.status == RAFTCS_OK;
  const bool is_served = ok && here && !c.query.is_outside && s.bound();
  if (ok) s.pause.reset();
  if (ok && link.welcome.cluster == s.who.cluster)  // a late reply may come from a former cluster
    s.own_writes().answered(c.service, m.index, c.query.closes);
  std::string why;  // a server says it in the place of the result
  if (!ok) why = m.result.size() <= kReasonBytesMax ? m.result.str() : std::string();
  if (!ok && why.empty()) why = "the query was refused";
  if (RefusedQueries* refused = refused_like(s, c)) {
    refused->answered(now - c.query.sent_at);
    out_.mark(s);
  }
  const Mono deadline = c.deadline;
  const std::shared_ptr<Watch> watch = c.watch;
  Event& e =
      end(s, slot, m.status, ok ? kApplied : kNotApplied, std::move(why), std::move(m.result));
  if (watch && m.digest != 0) watch->delivered(m);  // only now, since memory may have run out
  if (m.retry_after_ms == wire::kNeverAgain) mark_too_late(&e, deadline, now);
  e.app_code = m.app_code;
  e.index = m.index.value;
  if (is_served) {
    s.progressed = true;
    s.contact.heard(now);
  }
  return {};
}

void Queries::link_ready(Link& link, Mono now) {
  nearest_.measure(link, now);
  for (auto& s : sessions_)
    if (s && s->queries.look_at != Mono::never()) out_.mark(*s);
}

void Queries::link_moves(const Link& link, Mono now) {
  for (auto& s : sessions_) {
    if (s && s->link == &link) s->queries.answered_at = now;
    if (!s || s->queries.overdue_at == Mono::never()) continue;
    for (uint32_t slot = s->calls.first; slot != 0; slot = calls_.at(slot).after)
      if (PendingCall& c = calls_.at(slot); !c.admin && c.stage == Stage::sent && c.link == link.id)
        c.query.retry_at = std::max(c.query.retry_at, now + kLinkSilenceNs);
  }
}

// Its queries go elsewhere. They change nothing, so it does no harm if it answers them yet.
void Queries::link_lost(const Link& link, Mono now) {
  nearest_.leave_alone(link, now);
  for (auto& s : sessions_) {
    if (!s || s->queries.outside == 0) continue;
    for (uint32_t slot = s->calls.first; slot != 0; slot = calls_.at(slot).after) {
      PendingCall& c = calls_.at(slot);
      if (c.query.is_outside && c.stage == Stage::sent && c.link == link.id) ask_again(*s, slot);
    }
  }
  nearest_.link_lost(link.id, now);
}

void Queries::forget_links() {
  nearest_.forget_links(sessions_);
  for (const auto& s : sessions_) {
    if (!s) continue;
    s->queries.inflight = s->queries.outside = 0;
    for (uint32_t slot = s->calls.first; slot != 0; slot = calls_.at(slot).after)
      if (PendingCall& c = calls_.at(slot); !c.admin) c.stage = Stage::waiting;
  }
}

}  // namespace raftcs::client
