// admins.cpp: see admins.hpp.
#include "client/admins.hpp"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "client/json.hpp"

namespace raftcs::client {

using Stage = PendingCall::Stage;

constexpr const char* kLostBeforeAnswer = "the connection was lost before the answer";

void Admins::add(Session& s, Engine::Call&& call, Mono now) {
  PendingCall c;
  c.admin = std::make_unique<AdminCall>();
  c.session = s.handle;
  c.op_id = call.op_id;
  c.tag = call.tag;
  c.deadline = call.deadline;
  c.admin->backoff_ns = s.search.shortest_pause();
  c.service = std::move(call.service);
  c.payload = std::move(call.payload);
  c.admin->endpoint = std::move(call.endpoint);
  c.admin->route = Route(s.admins.turn++);
  const uint32_t slot = calls_.add(&s.calls, std::move(c));
  s.count_in(call.deadline);
  start_admin(slot, now);
  out_.arm(s);
}

void Admins::start_admin(uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  Session& s = session(c.session);
  if (!c.admin->endpoint.empty()) c.admin->route.target = {c.admin->endpoint};
  const Way to = c.admin->route.choose(s.addresses(), detours_.leader_for(s, now));
  Link* link = out_.acquire(to, s, now);
  link->is_own_way =
      link->is_own_way || c.admin->endpoint.empty() || s.is_own_address(c.admin->endpoint);
  link->admins.correlations.push_back(calls_.correlation(slot));
  c.link = link->id;
  c.stage = Stage::linking;
  c.admin->connect_ns =
      detours_.connect_ns(s, to, std::max(s.options.connect_timeout_ns, kNsPerMs), now);
  c.admin->attempt_until = now + c.admin->connect_ns;
  if (c.admin->endpoint.empty()) c.admin->race.begin(s, *link, now);
  s.admins.look_at = earliest(s.admins.look_at, c.admin->attempt_until, c.admin->race.due());
  if (link->ready) send_admin(slot, now);
  out_.arm(s);
}

// Requires: linking.
void Admins::await_welcome(uint32_t slot, Mono now) {
  const PendingCall& c = calls_.at(slot);
  AdminCall& call = *c.admin;
  Session& s = session(c.session);
  const Link& link = *links_.find(c.link);
  if (link.is_in_handshake())
    call.attempt_until = std::max(call.attempt_until, link.handshake_at + call.connect_ns);
  if (call.attempt_until <= now) {
    const Way detour = cannot_ask(c, now);
    release_admin(slot, now);
    retry_admin(slot, detour, now);
  } else if (const Link* winner = call.race.step(s, link, links_, out_, now)) {
    call.route.target = winner->way();
    release_admin(slot, now);
    start_admin(slot, now);
  } else {
    s.admins.look_at = earliest(s.admins.look_at, call.attempt_until, call.race.due());
  }
}

// Requires: linking, the link welcomed.
void Admins::send_admin(uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  Session& s = session(c.session);
  Link& link = *links_.find(c.link);
  const bool foreign = !s.who.cluster.is_zero() && s.who.cluster != link.welcome.cluster;
  if (!link.usable || foreign) {
    cannot_ask(c, now);
    if (c.admin->endpoint.empty()) {
      release_admin(slot, now);
      retry_admin(slot, {}, now);
    } else {
      end(s, slot, foreign ? RAFTCS_ERR_WRONG_CLUSTER : RAFTCS_ERR_VERSION_MISMATCH, kNotApplied,
          foreign ? "the server belongs to another cluster" : "no protocol version in common");
    }
    return;
  }
  if (s.cluster == nullptr) s.cluster = link.cluster;
  const bool serves = s.bound() && s.link == &link;  // so it knows better than others
  if (c.admin->endpoint.empty() && c.admin->hint_credit && !serves) {
    if (const Way to = detours_.redirect_of(link, now); !to.empty()) {
      release_admin(slot, now);
      retry_admin(slot, to, now);
      return;
    }
  }
  if (link.too_large(c.payload)) {  // as in Queries::flush
    end(s, slot, RAFTCS_ERR_TOO_LARGE, kNotApplied, link.too_large_text(c.payload));
    return;
  }
  out_.send(link, wire::Admin{calls_.correlation(slot), c.service, c.payload.str()});
  c.stage = Stage::sent;
  out_.expect(link, now);
}

void Admins::release_admin(uint32_t slot, Mono now) {
  PendingCall& c = calls_.at(slot);
  leave_link(c, calls_.correlation(slot), now);
  c.stage = Stage::waiting;
}

void Admins::leave_link(const PendingCall& c, uint64_t correlation, Mono now) {
  Link* link = c.stage == Stage::linking || c.stage == Stage::sent ? links_.find(c.link) : nullptr;
  if (link == nullptr) return;
  if (c.stage == Stage::sent) link->answered();
  std::erase(link->admins.correlations, correlation);
  out_.unuse(*link, std::max(now, link->heard));
}

// Requires: released.
void Admins::retry_admin(uint32_t slot, const Way& hint, Mono now) {
  PendingCall& c = calls_.at(slot);
  Session& s = session(c.session);
  c.admin->route.target = hint;
  if (!hint.empty() && c.admin->hint_credit) {
    c.admin->hint_credit = false;
    start_admin(slot, now);
    return;
  }
  c.admin->hint_credit = true;
  c.admin->retry_at = now + random_.around(c.admin->backoff_ns);
  c.admin->backoff_ns = std::min(c.admin->backoff_ns * 2, s.search.longest_pause());
  s.admins.look_at = std::min(s.admins.look_at, c.admin->retry_at);
  out_.arm(s);
}

void Admins::tick(Session& s, Mono now) {
  s.admins.look_at = Mono::never();
  for (uint32_t slot = s.calls.first; slot != 0;) {
    const uint32_t after = calls_.at(slot).after;
    PendingCall& c = calls_.at(slot);
    if (c.admin && c.stage == Stage::waiting) {
      if (c.admin->retry_at <= now) {
        start_admin(slot, now);
      } else {
        s.admins.look_at = std::min(s.admins.look_at, c.admin->retry_at);
      }
    } else if (c.admin && c.stage == Stage::linking) {
      await_welcome(slot, now);
    }
    slot = after;
  }
}

void Admins::end(Session& s, uint32_t slot, raftcs_status_t status, int32_t outcome,
                 std::string text, Bytes data) {
  out_.complete(s, calls_.at(slot), status, outcome, std::move(text)).data = std::move(data);
  const uint64_t correlation = calls_.correlation(slot);
  leave_link(calls_.take(&s.calls, slot), correlation, {});
}

std::string Admins::no_answer_json(const PendingCall& c) {
  const ConnectCause cause =
      c.stage == Stage::sent ? ConnectCause::no_answer : c.admin->route.failure_cause();
  std::string json = std::string(R"({"cause":")") + name_of_cause(cause) + R"(","reason":)";
  append_json_text(&json, why_no_answer(c));
  return json + "}";
}

// The data lets a tool give up quickly on a silent server, and yet wait for a distant one.
void Admins::time_out(Session& s, uint32_t slot, std::string text, Mono now) {
  const PendingCall& c = calls_.at(slot);
  const Link* link = c.stage == Stage::waiting ? nullptr : links_.find(c.link);
  const bool was_connecting = link != nullptr && now - link->handshake_at < kNsPerSecond;
  const int32_t outcome = may_be_done(c) ? kUnknown : kNotApplied;
  end(s, slot, RAFTCS_ERR_TIMED_OUT, outcome, std::move(text),
      was_connecting ? Bytes::copy(R"({"connecting":true})") : Bytes::adopt(no_answer_json(c)));
}

void Admins::restart(Session& s, uint32_t slot, const char* why, Mono now) {
  PendingCall& c = calls_.at(slot);
  if (c.stage == Stage::sent) {
    end(s, slot, RAFTCS_ERR_UNREACHABLE, kUnknown, why);
  } else {
    c.stage = Stage::waiting;
    s.admins.look_at = now;
  }
}

std::string Admins::why_no_answer(const PendingCall& c) {
  const Route& route = c.admin->route;
  return c.stage == Stage::sent ? "no answer came from " + route.last : route.why_no_answer();
}

// Iterates over a copy, because `visit` may change the list.
template <class Visit>
void Admins::for_each_on(const Link& link, Visit&& visit) {
  for (const uint64_t correlation : std::vector<uint64_t>(link.admins.correlations)) {
    const uint32_t slot = calls_.find(correlation);
    if (slot != 0 && calls_.at(slot).link == link.id) visit(slot, calls_.at(slot));
  }
}

void Admins::link_ready(const Link& link, Mono now) {
  for_each_on(link, [&](uint32_t slot, const PendingCall& c) {
    if (c.stage == Stage::linking) send_admin(slot, now);
  });
  for (const auto& s : sessions_) {  // this link may have won the race of other calls
    if (!s || s->admins.look_at == Mono::never()) continue;
    s->admins.look_at = now;
    out_.arm(*s);
  }
}

void Admins::link_trouble(const Link& link, const std::string& text, ConnectCause cause) {
  for (uint64_t correlation : link.admins.correlations)
    if (const uint32_t slot = calls_.find(correlation);
        slot != 0 && calls_.at(slot).link == link.id)
      calls_.at(slot).admin->route.failed(text, cause);
}

void Admins::link_lost(const Link& link, Mono now) {
  for_each_on(link, [&](uint32_t slot, PendingCall& c) {
    if (c.stage == Stage::sent) {
      end(session(c.session), slot, RAFTCS_ERR_UNREACHABLE, kUnknown, kLostBeforeAnswer);
    } else {
      c.stage = Stage::waiting;
      retry_admin(slot, cannot_ask(c, now), now);
    }
  });
}

void Admins::relay_ended(const Link& link) {
  for_each_on(link, [&](uint32_t slot, const PendingCall& c) {
    if (c.stage == Stage::sent)
      end(session(c.session), slot, RAFTCS_ERR_UNREACHABLE, kUnknown, kLostBeforeAnswer);
  });
}

// Nobody is there who takes the call. If that one was said to lead, others are asked again, as
// in Core::no_answer.
Way Admins::cannot_ask(const PendingCall& c, Mono now) {
  Session& s = session(c.session);
  if (s.cluster == nullptr) return {};
  const Way detour =
      detours_.find_detour(s.cluster, c.admin->route.last_way(), s.options.credentials, now);
  s.cluster->doubt(c.admin->route.last);
  return c.admin->endpoint.empty() ? detour : Way();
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

void Admins::on_reply(Link& link, wire::AdminReply& m, Mono now) {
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
  if (elsewhere && c.admin->endpoint.empty()) {
    link.cluster->advise(m.leader);
    const Way hint = detours_.way_to(*link.cluster, m.leader, link.credentials, now);
    release_admin(slot, now);
    retry_admin(slot, hint == link.way() && !link.leads_nowhere() ? Way() : hint, now);
    return;
  }
  end(s, slot, m.status, outcome_of(m.status), std::move(m.text), Bytes::adopt(std::move(m.json)));
}

// It names a type of message. Nothing in frames of that type counted, whichever of them it answers.
// What else it may name times out like anything without an answer; admin calls need not.
void Admins::on_unsupported(const Link& link, const wire::Unsupported& m) {
  if (m.type != static_cast<uint32_t>(wire::MessageType::admin)) return;
  for_each_on(link, [&](uint32_t slot, const PendingCall& c) {
    if (c.stage == Stage::sent)
      end(session(c.session), slot, RAFTCS_ERR_UNSUPPORTED, kNotApplied,
          "the server does not take administration calls");
  });
}

}  // namespace raftcs::client
