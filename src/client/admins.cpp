// admins.cpp: administration calls, to one named server or to whoever leads.
//
// They need no session. A call that may have been received is never sent again, except when
// the reply itself said that a member without leadership did nothing; so a link lost while
// waiting ends it as UNKNOWN. A call for a named server takes that server's answer as it is.
// Others begin at the server that the session is bound to, and go back to it every other time.
#include <utility>

#include "client/core.hpp"

namespace raftcs::client {

using Stage = PendingCall::Stage;

void Core::admin(Session& s, Engine::Call&& call, Mono now) {
  if (!admit(s, EventKind::admin_reply, call)) return;
  PendingCall c;
  c.admin = true;
  c.session = s.handle;
  c.op_id = call.op_id;
  c.tag = call.tag;
  c.deadline = call.deadline;
  c.backoff_ns = s.search.shortest_pause();
  c.service = std::move(call.service);
  c.payload = std::move(call.payload);
  c.endpoint = std::move(call.endpoint);
  c.route = std::make_unique<Route>(s.admin_turn++);
  const uint32_t slot = calls_.add(&s.calls, std::move(c));
  count_in(s, call.deadline);
  start_admin(slot, now);
  arm(s);
}

void Core::start_admin(uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  Session& s = session(c.session);
  if (!c.endpoint.empty()) c.route->target = {c.endpoint};
  const Way to = c.route->choose(addresses(s), leader_for(s, now));
  Link* link = acquire(to, s, now);
  link->is_own_way = link->is_own_way || c.endpoint.empty() || is_own_address(s, c.endpoint);
  link->admins.push_back(calls_.correlation(slot));
  c.link = link->id;
  c.stage = Stage::linking;
  c.attempt_until = now + connect_ns(s, to, std::max(s.options.connect_timeout_ns, kNsPerMs), now);
  s.admins_at = std::min(s.admins_at, c.attempt_until);
  if (link->ready) send_admin(slot, now);
  arm(s);
}

// Requires: linking, the link welcomed.
void Core::send_admin(uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  Session& s = session(c.session);
  Link& link = *links_.find(c.link);
  const bool foreign = !s.who.cluster.is_zero() && s.who.cluster != link.welcome.cluster;
  if (!link.usable || foreign) {
    cannot_ask(c, now);
    if (c.endpoint.empty()) {
      release_admin(slot, now);
      retry_admin(slot, {}, now);
    } else {
      end_call(s, slot, foreign ? RAFTCS_ERR_WRONG_CLUSTER : RAFTCS_ERR_VERSION_MISMATCH,
               kNotApplied,
               foreign ? "the server belongs to another cluster" : "no protocol version in common");
    }
    return;
  }
  if (s.cluster == nullptr) s.cluster = link.cluster;
  const bool serves = s.bound() && s.link == &link;  // so it knows better than others
  if (c.endpoint.empty() && c.hint_credit && !serves) {
    if (const Way to = redirect_of(link, now); !to.empty()) {
      release_admin(slot, now);
      retry_admin(slot, to, now);
      return;
    }
  }
  if (too_large(link, c.payload)) {  // as in flush_queries
    end_call(s, slot, RAFTCS_ERR_TOO_LARGE, kNotApplied, too_large_text(link, c.payload));
    return;
  }
  send(link, wire::Admin{calls_.correlation(slot), c.service, c.payload.str()});
  c.stage = Stage::sent;
  expect(link, now);
}

void Core::release_admin(uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  leave_link(c, calls_.correlation(slot), now);
  c.stage = Stage::waiting;
}

void Core::leave_link(const PendingCall& c, uint64_t correlation, Mono now) {
  Link* link = c.stage == Stage::linking || c.stage == Stage::sent ? links_.find(c.link) : nullptr;
  if (link == nullptr) return;
  if (c.stage == Stage::sent) answered(*link);
  std::erase(link->admins, correlation);
  unuse(*link, std::max(now, link->heard));
}

// Requires: released.
void Core::retry_admin(uint32_t slot, const Way& hint, Mono now) {
  PendingCall& c = calls_.at(slot);
  Session& s = session(c.session);
  c.route->target = hint;
  if (!hint.empty() && c.hint_credit) {
    c.hint_credit = false;
    start_admin(slot, now);
    return;
  }
  c.hint_credit = true;
  c.retry_at = now + random_.around(c.backoff_ns);
  c.backoff_ns = std::min(c.backoff_ns * 2, s.search.longest_pause());
  s.admins_at = std::min(s.admins_at, c.retry_at);
  arm(s);
}

void Core::look_at_admins(Session& s, Mono now) {
  s.admins_at = Mono::never();
  for (uint32_t slot = s.calls.first; slot != 0;) {
    const uint32_t after = calls_.at(slot).after;
    PendingCall& c = calls_.at(slot);
    if (c.admin && c.stage == Stage::waiting) {
      if (c.retry_at <= now) {
        start_admin(slot, now);
      } else {
        s.admins_at = std::min(s.admins_at, c.retry_at);
      }
    } else if (c.admin && c.stage == Stage::linking) {
      if (c.attempt_until <= now) {
        const Way detour = cannot_ask(c, now);
        release_admin(slot, now);
        retry_admin(slot, detour, now);
      } else {
        s.admins_at = std::min(s.admins_at, c.attempt_until);
      }
    }
    slot = after;
  }
}

void Core::admin_link_lost(uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  if (c.stage == Stage::sent)
    return end_call(session(c.session), slot, RAFTCS_ERR_UNREACHABLE, kUnknown, kLostBeforeAnswer);
  c.stage = Stage::waiting;
  const Way detour = cannot_ask(c, now);
  retry_admin(slot, detour, now);
}

// Nobody is there who takes the call. If that one was said to lead, others are asked again, as
// in no_answer.
Way Core::cannot_ask(const PendingCall& c, Mono now) {
  Session& s = session(c.session);
  if (s.cluster == nullptr) return {};
  const Way detour = find_detour(s.cluster, c.route->last_way(), s.options.credentials, now);
  s.cluster->doubt(c.route->last);
  return c.endpoint.empty() ? detour : Way();
}

namespace {
// As the table of raftcs_status_outcome has it: a server that failed may have begun.
int32_t outcome_of(raftcs_status_t status) {
  switch (status) {
    case RAFTCS_OK:
      return kApplied;
    case RAFTCS_ERR_TIMED_OUT:
    case RAFTCS_ERR_DROPPED:
    case RAFTCS_ERR_CLOSED:
    case RAFTCS_ERR_IO:
    case RAFTCS_ERR_INTERNAL:
    case RAFTCS_ERR_PLUGIN_FAILED:
      return kUnknown;
    default:
      return kNotApplied;
  }
}
}  // namespace

void Core::on_admin_reply(Link& link, wire::AdminReply& m, Mono now) {
  const uint32_t slot = calls_.find(m.correlation);
  if (slot == 0) return;
  PendingCall& c = calls_.at(slot);
  if (!c.admin || c.stage != Stage::sent || c.link != link.id) return;
  Session& s = session(c.session);
  const bool elsewhere = m.status == RAFTCS_ERR_NOT_LEADER || m.status == RAFTCS_ERR_NO_LEADER;
  if (elsewhere) {
    link.cluster->doubt(link.welcome.node);
    if (m.leader.id && m.leader.id != link.welcome.node) link.is_past = true;
  }
  if (elsewhere && c.endpoint.empty()) {
    link.cluster->advise(m.leader);
    const Way hint = way_to(*link.cluster, m.leader, link.credentials, now);
    release_admin(slot, now);
    retry_admin(slot, hint == link.way() && !link.leads_nowhere() ? Way() : hint, now);
    return;
  }
  end_call(s, slot, m.status, outcome_of(m.status), std::move(m.text),
           Bytes::adopt(std::move(m.json)));
}

// It names a type of message. Nothing in frames of that type counted, whichever of them it answers.
// What else it may name times out like anything without an answer; admin calls need not.
void Core::on_unsupported(Link& link, const wire::Unsupported& m) {
  if (m.type != static_cast<uint32_t>(wire::MessageType::admin)) return;
  for (uint64_t correlation : std::vector<uint64_t>(link.admins)) {
    const uint32_t slot = calls_.find(correlation);
    if (slot == 0 || calls_.at(slot).link != link.id) continue;
    const PendingCall& c = calls_.at(slot);
    if (c.stage == Stage::sent)
      end_call(session(c.session), slot, RAFTCS_ERR_UNSUPPORTED, kNotApplied,
               "the server does not take administration calls");
  }
}

}  // namespace raftcs::client
