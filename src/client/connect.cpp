// connect.cpp: a session finds the server that serves it, and leaves it again.
//
// Where it goes next, and when, is for Search to say. Here are the links that it goes by and what
// servers answer.
#include <algorithm>
#include <utility>

#include "client/core.hpp"

namespace raftcs::client {

// --- beginning ----------------------------------------------------------------------------

void Core::start_new(Session& s) {
  s.who.begin_anew(random_);
  s.pushes.begin(0);
}

void Core::open(Session& s, Mono now) {
  if (s.closing || (s.phase != Phase::idle && s.phase != Phase::lost)) return;
  if (s.phase == Phase::lost) {  // the client object stays usable (CLI-08)
    // All there is belongs to another cluster, as after disaster recovery: then to that one.
    if (s.lost_status == RAFTCS_ERR_WRONG_CLUSTER) s.who.cluster = s.options.cluster;
    start_new(s);
  }
  s.phase = Phase::waiting;
  s.contact.heard(now);
  s.opened_at = now;
  begin_attempt(s, now);
  out_.mark(s);
}

Status Core::resume(Session& s, const Bytes& bytes, Mono now) {
  if (s.phase != Phase::idle || s.closing || s.counters.submitted > 0) {
    return Status(RAFTCS_ERR_BAD_STATE,
                  "resume must be called before open and before the first command");
  }
  RCS_ASSIGN(token, decode_token(bytes));
  if (!s.options.cluster.is_zero() && !token.cluster.is_zero() &&
      s.options.cluster != token.cluster) {
    return Status(RAFTCS_ERR_WRONG_CLUSTER, "the token belongs to another cluster");
  }
  s.commands.resume(token);
  s.rely_on();
  s.who.id = token.session;
  s.who.proof = token.proof;
  s.who.holder = successor_of(token.holder, random_.next());
  if (!token.cluster.is_zero()) s.meet_cluster(token.cluster);
  if (token.timeout_ms != 0) s.set_timeout(token.timeout_ms);
  s.pushes.begin(token.received_push);
  s.own_writes().open_gap();  // a token does not say what its holder has seen
  open(s, now);
  return Status::ok();
}

Result<Bytes> Core::export_session(Session& s) {
  if (!s.who.is_created() || s.ended())
    return Status(RAFTCS_ERR_BAD_STATE, "there is no open session");
  RCS_TRY(s.commands.number_waiting());
  out_.mark(s);
  Token token;
  token.session = s.who.id;
  token.proof = s.who.proof;
  token.cluster = s.who.cluster;
  token.holder = s.who.holder;
  token.received_push = s.pushes.to_resume_from();
  token.timeout_ms = s.contact.timeout_ms;
  RCS_TRY(s.commands.tell(&token));
  s.rely_on();
  return encode_token(token);
}

// --- attempts -----------------------------------------------------------------------------

void Core::attach(Session& s, Link* link, Mono now) {
  s.link = link;
  s.channel = link->allocate(s.handle, now);
}

void Core::detach(Session& s, Fate fate, Mono now) {
  if (s.link == nullptr) return;
  Link& link = *s.link;
  for (uint32_t n = s.commands.unbound(); n > 0; --n) link.answered();
  if (s.phase == Phase::asking) link.answered();
  if (s.contact.awaits_echo()) link.answered();
  s.contact.ask_no_more();
  queries_.requeue(s);
  // Nothing was said on the channel before the welcome.
  if (fate == Fate::released || s.phase == Phase::linking) {
    link.release(s.channel, s.phase == Phase::linking ? Mono() : now);
  } else {
    link.abandon(s.channel);
  }
  s.link = nullptr;
  s.channel = 0;
  out_.unuse(link, now);
}

void Core::begin_attempt(Session& s, Mono now) {
  const Way way = s.search.begin(s.addresses(), detours_.leader_for(s, now));
  ++s.counters.attempts;
  const SessionState state = s.who.is_created() ? SessionState::connecting_existing
                                                : SessionState::connecting_new;
  if (s.shown != state || s.search.is_worth_telling()) tell_state(s, state);
  attach(s, out_.acquire(way, s, now), now);
  s.link->is_own_way = true;
  s.phase = Phase::linking;
  s.connect_ns = detours_.connect_ns(s, way, s.attempt_ns(), now);
  s.attempt_until = now + s.connect_ns;
  s.search.race.begin(s, *s.link, now);
  if (s.link->ready) ask(s, now);
  out_.arm(s);
}

// Requires: phase linking, the link welcomed.
void Core::ask(Session& s, Mono now) {
  Link& link = *s.link;
  s.attempt_until = now + s.attempt_ns();
  if (!link.usable) {
    refuse_server(s, RAFTCS_ERR_VERSION_MISMATCH, "no protocol version in common with the servers",
                  now);
    return;
  }
  if (!s.who.cluster.is_zero() && s.who.cluster != link.welcome.cluster) {
    refuse_server(s, RAFTCS_ERR_WRONG_CLUSTER, "the servers belong to another cluster", now);
    return;
  }
  s.meet_cluster(link.welcome.cluster);
  s.cluster = link.cluster;
  s.search.met_own_cluster();
  if (s.who.is_created()) s.search.race.answered_by(link.endpoint);
  if (const Way to = detours_.redirect_of(link, now); !to.empty() && s.search.has_credit()) {
    detach(s, Fate::released, now);
    retry(s, to, 0, now);
    return;
  }
  ++s.who.nonce;
  if (s.who.is_created()) {
    out_.send(link, wire::ContinueSession{s.channel, s.who.nonce, s.who.id, s.who.proof,
                                          PushId(s.pushes.received()), s.who.holder});
  } else {
    s.who.ask();
    out_.send(link, wire::CreateSession{s.channel, s.who.nonce, s.who.proof,
                                        s.options.session_timeout_ms, s.options.capabilities});
  }
  s.phase = Phase::asking;
  s.contact.sent(now);
  out_.expect(link, now);
  out_.mark(s);
}

// Requires: detached.
void Core::retry(Session& s, const Way& hint, DurationNs not_before, Mono now) {
  if (s.closing && !s.who.may_exist()) return finish_close(s, Fate::released, now);
  s.phase = Phase::waiting;
  s.attempt_until = Mono::never();
  if (s.search.follows(hint)) return begin_attempt(s, now);
  const DurationNs pause_max =
      s.who.is_created() ? std::max(s.contact.timeout_ns() / 8, s.search.shortest_pause())
                         : INT64_MAX;
  s.search.wait(random_, pause_max, not_before, now);
  out_.arm(s);
}

// The server says that it leads and serves. Pauses grow during an election, and would outlast it.
void Core::leader_calls(const Link& link, Mono now) {
  for (const auto& s : sessions_) {
    if (!s || s->phase != Phase::waiting || s->cluster != link.cluster) continue;
    // The link may be that of another client of this process, with endpoints of its own.
    const Way way = s->is_own_address(link.endpoint) ? link.way() : detours_.leader_for(*s, now);
    if (s->search.end_pause(way, now)) out_.arm(*s);
  }
}

// A binding ended while the session lives on.
void Core::leave(Session& s, const Way& hint, Fate fate, Mono now) {
  s.search.left(now - s.bound_since, s.progressed);
  detach(s, fate, now);
  set_state(s, SessionState::connecting_existing);
  retry(s, hint, 0, now);
}

// The server that is being asked gave no answer. If it was said to lead, others are asked again: a
// server that knows better may have forgotten this client, so its news need not come by itself.
Way Core::no_answer(Session& s, Mono now) {
  s.search.race.redial(s, links_, out_, now);  // a refused attempt ends before its race begins
  const std::string why = why_no_answer(s);
  const bool is_leader = is_said_to_lead(s);
  const Way detour =
      s.phase == Phase::linking
          ? detours_.find_detour(s.cluster, s.search.route.last_way(), s.options.credentials, now)
          : Way();
  // Whoever passes nothing on has answered; what is wrong is the way to the leader itself.
  if (s.search.route.is_relayed && s.search.trouble() != RAFTCS_OK) return detour;
  if (s.cluster != nullptr) s.cluster->doubt(s.search.route.last);
  const size_t known =
      s.options.endpoints.size() + (s.cluster != nullptr ? s.cluster->members.size() : 0);
  // One silent server is not the whole cluster: what others said counts, until none answers.
  if (s.search.unanswered() < known && s.search.trouble() != RAFTCS_OK && !is_leader)
    return detour;
  s.search.note(RAFTCS_ERR_UNREACHABLE, why);
  return detour;
}

bool Core::is_said_to_lead(const Session& s) const {
  return s.cluster != nullptr && s.cluster->leader.id && !s.search.route.is_relayed &&
         s.cluster->address_of(s.cluster->leader) == s.search.route.last;
}

// Where only the way to the leader is cut the cluster is well, and whoever looks for a server that
// is down looks in vain.
std::string Core::why_no_answer(const Session& s) const {
  if (!is_said_to_lead(s)) return s.search.route.why_no_answer();
  return "the leader, member " + to_string(s.cluster->leader.id) +
         ", cannot be reached from here: " + s.search.route.why_no_answer();
}

// This server can never serve the session.
void Core::refuse_server(Session& s, raftcs_status_t status, const char* text, Mono now) {
  const std::string& here = s.search.route.last;
  if (s.cluster != nullptr) s.cluster->doubt(here);  // or others lead back here, unasked
  if (s.search.is_refused_by_all(s.addresses(), s.foreign_only_ns(), now)) {
    std::string why = text;
    if (status == RAFTCS_ERR_WRONG_CLUSTER && s.options.cluster.is_zero() &&
        !s.options.renew_on_new_cluster)
      why += ", as after a restore. Open the client again, or set client.expiry = renew_any";
    return lose(s, status, why, Fate::released, now);
  }
  s.search.note(status, here + " does not serve this session: " + text);
  detach(s, Fate::released, now);
  retry(s, {}, 0, now);
}

// Requires: phase waiting or linking.
void Core::race_others(Session& s, Mono now) {
  if (s.phase == Phase::waiting) {
    const Link* last = s.search.race.find_last_member(s, links_);
    if (last == nullptr) return;
    s.search.route.target = last->way();
    if (s.search.end_pause(last->way(), now)) out_.arm(s);
    return;
  }
  const Link* winner = s.search.race.step(s, *s.link, links_, out_, now);
  if (winner == nullptr) return;
  s.search.route.target = winner->way();
  detach(s, Fate::released, now);
  s.phase = Phase::waiting;
  begin_attempt(s, now);
}

void Core::attempt_timed_out(Session& s, Mono now) {
  if (s.link->is_in_handshake()) s.attempt_until = s.link->handshake_at + s.connect_ns;
  if (s.attempt_until > now) return;
  const Way detour = no_answer(s, now);
  detach(s, Fate::abandoned, now);
  retry(s, detour, 0, now);
}

// --- answers ------------------------------------------------------------------------------

void Core::bind(Session& s, uint64_t timeout_ms, Mono now) {
  Link& link = *s.link;
  link.answered();
  s.phase = Phase::bound;
  s.attempt_until = Mono::never();
  s.bound_since = now;
  s.progressed = false;
  s.search.found(link.is_relayed());
  s.contact.heard(now);
  if (timeout_ms != 0) s.set_timeout(timeout_ms);
  s.commands.bound();
  s.pushes.bound();
  s.commands_held_until = Mono::never();
  Queries::end_pause(s);
  if (s.was_bound) ++s.counters.reconnects;
  s.was_bound = true;
  wire::LeaderHint leader{link.welcome.node, {}};
  if (link.cluster->address_of(leader).empty() && !link.is_relayed())
    leader.client_address = link.endpoint;
  if (link.cluster->learn(leader, {})) topology_dirty_ = true;
  if (s.topology_told != link.cluster->version) topology_dirty_ = true;
  set_state(s, SessionState::connected);
  if (s.closing) {
    out_.send(link, wire::CloseSession{s.channel});
  } else {
    queries_.ready_all(s);
  }
  out_.mark(s);
}

void Core::on_created(Session& s, const wire::SessionCreated& m, Mono now) {
  const bool is_asked = s.phase == Phase::asking && m.nonce == s.who.nonce;
  if (!is_asked || s.who.is_created() || m.session.is_zero()) return;
  s.who.id = m.session;
  bind(s, m.timeout_ms, now);
}

void Core::on_continued(Session& s, const wire::SessionContinued& m, Mono now) {
  if (s.phase != Phase::asking || m.nonce != s.who.nonce || !s.who.is_created()) return;
  if (s.commands.awaits_first_id()) s.commands.begin_behind(m.highest_request.value);
  s.pushes.say_again();
  bind(s, m.timeout_ms, now);
}

Way Core::usable_hint(Session& s, const wire::LeaderHint& hint, const Link& here, Mono now) {
  if (s.cluster == nullptr || !hint.id) return {};
  s.cluster->advise(hint);
  const Way way = detours_.way_to(*s.cluster, hint, s.options.credentials, now);
  return way == here.way() && !here.leads_nowhere() ? Way() : way;
}

// Answers that end the session, or this session's way to be created. True: dealt with.
bool Core::proof_refused(Session& s, const wire::SessionRejected& m, Mono now) {
  const std::string text = m.text.empty() ? "the cluster refused the session" : m.text;
  switch (m.reason) {
    case wire::RejectReason::session_expired:
      if (!s.who.is_created()) {  // the session of this proof has come and gone: ask for another
        s.who.proof = random_.uuid();
        return false;
      }
      expired(s, Fate::released, now);
      return true;
    case wire::RejectReason::invalid:
    case wire::RejectReason::wrong_proof:
      lose(s, RAFTCS_ERR_SESSION_REJECTED, text, Fate::released, now);
      return true;
    case wire::RejectReason::wrong_cluster:
      refuse_server(s, RAFTCS_ERR_WRONG_CLUSTER, "the servers belong to another cluster", now);
      return true;
    case wire::RejectReason::not_leader:
    case wire::RejectReason::overloaded:
    case wire::RejectReason::limit:
    case wire::RejectReason::draining:
    case wire::RejectReason::taken_over:
      return false;
  }
  return false;
}

void Core::on_rejected(Session& s, const wire::SessionRejected& m, Mono now) {
  if (s.phase != Phase::asking || m.nonce != s.who.nonce) return;
  s.search.answered();
  s.who.refused();
  if (proof_refused(s, m, now) || taken_from(s, m, now)) return;
  using enum wire::RejectReason;
  if (m.reason == not_leader || m.reason == draining) {
    s.cluster->doubt(s.link->welcome.node);
    if (m.leader.id && m.leader.id != s.link->welcome.node) s.link->is_past = true;
  }
  const Way hint = usable_hint(s, m.leader, *s.link, now);
  note_rejection(s, m, hint);
  detach(s, Fate::released, now);
  retry(s, hint, retry_after(m.retry_after_ms), now);
}

void Core::note_rejection(Session& s, const wire::SessionRejected& m, const Way& hint) {
  using enum wire::RejectReason;
  const std::string& here = s.link->endpoint;
  if (m.reason == overloaded)  // also the code of a server that is not ready yet
    s.search.note(RAFTCS_ERR_BUSY, here + " is busy" + (m.text.empty() ? "" : ": " + m.text));
  if (m.reason == limit)
    s.search.note(RAFTCS_ERR_RESOURCE_LIMIT, m.text.empty() ? "too many sessions" : m.text);
  if ((m.reason == not_leader || m.reason == draining) && hint.empty())
    s.search.note(RAFTCS_ERR_NO_LEADER,
                 here + " knows of no leader" + (m.text.empty() ? "" : ": " + m.text));
}

// Another process holds the session. One that has just resumed asks again as the successor of
// whoever is told to hold it; one that had it stops (SES-11). So nobody takes it back and forth.
bool Core::taken_from(Session& s, const wire::SessionRejected& m, Mono now) {
  if (m.reason != wire::RejectReason::taken_over) return false;
  if (!s.who.is_created()) {  // a session of this proof went to somebody else
    s.who.proof = random_.uuid();
    return false;
  }
  if (!s.commands.awaits_first_id() || generation_of(m.holder) >= UINT32_MAX - 1) {
    lose(s, RAFTCS_ERR_SESSION_TAKEN, "another client continued this session", Fate::released, now);
    return true;
  }
  s.who.holder = successor_of(m.holder, random_.next());
  const Way here = s.link->way();
  detach(s, Fate::released, now);
  retry(s, here, 0, now);
  return true;
}

void Core::on_closed(Session& s, const wire::SessionClosed& m, Mono now) {
  if (s.phase != Phase::asking && s.phase != Phase::bound) return;
  const bool leads =
      m.reason != wire::CloseReason::not_leader && m.reason != wire::CloseReason::shutdown;
  if (!leads) {
    s.cluster->doubt(s.link->welcome.node);
    s.link->is_past = true;
  }
  const Way hint = usable_hint(s, m.leader, *s.link, now);
  switch (m.reason) {
    case wire::CloseReason::taken_over:
      lose(s, RAFTCS_ERR_SESSION_TAKEN, "another client continued this session", Fate::released,
           now);
      return;
    case wire::CloseReason::expired:
    case wire::CloseReason::closed:
      if (s.phase != Phase::bound && !s.who.is_created()) break;
      return expired(s, Fate::released, now);
    case wire::CloseReason::shutdown:
    case wire::CloseReason::not_leader:
    case wire::CloseReason::session_error:
      break;
  }
  if (s.bound()) {
    if (!leads && hint.empty())
      s.search.note(RAFTCS_ERR_NO_LEADER, s.link->endpoint + " is no longer the leader");
    leave(s, hint, Fate::released, now);
  } else {  // instead of an answer (W-C10)
    s.search.answered();
    detach(s, Fate::released, now);
    retry(s, hint, 0, now);
  }
}

}  // namespace raftcs::client
