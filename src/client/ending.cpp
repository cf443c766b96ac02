// ending.cpp: loss of a session, and closing one.
//
// Both end every operation with one event (SE-11): what may have left as UNKNOWN, the rest as
// NOT_APPLIED. With renew_on_expiry the rest waits for the new session instead.
// Closing tells the cluster within a bounded time, also when the session is just then
// looking for a server: the attempt goes on and close_session follows it (SES-21, W-C7).
#include "client/core.hpp"

namespace raftcs::client {
namespace {

bool is_renewal_harmless(const SessionOptions& options) {
  return options.renew_if_harmless && options.use->level() != SessionUse::Level::relied_on;
}

}  // namespace

void Core::end_all_commands(Session& s, raftcs_status_t status, const std::string& text,
                            bool keep_unapplied) {
  const uint32_t inflight = s.commands.inflight();
  s.commands.end_all(keep_unapplied, [&](uint64_t op_id, uint64_t tag, int32_t outcome) {
    fail_command(s, op_id, tag, outcome, 0, status, text);
  });
  for (uint32_t n = inflight - s.commands.inflight(); n > 0; --n) s.link->answered();
}

void Core::expired(Session& s, Fate fate, Mono now) {
  std::string text = "the session has expired or was closed";
  if (s.options.renew_if_harmless && !is_renewal_harmless(s.options))
    text += ". Open the client again, or set client.expiry = renew";
  lose(s, RAFTCS_ERR_SESSION_EXPIRED, text, fate, now);
}

// If memory runs out before the event, the session searches again, and is told the same.
void Core::lose(Session& s, raftcs_status_t status, const std::string& text, Fate fate, Mono now) {
  if (s.closing) {  // it is gone, which is what closing wants
    finish_close(s, fate, now);
    return;
  }
  if (status == RAFTCS_ERR_SESSION_REJECTED)
    s.rejection = text + ". To retry, open the client again";
  const bool moves = s.options.renew_on_new_cluster && s.options.cluster.is_zero() &&
                     status == RAFTCS_ERR_WRONG_CLUSTER;
  const bool has_expired = status == RAFTCS_ERR_SESSION_EXPIRED;
  const bool keeps_unsent = moves || (s.options.renew_on_expiry && has_expired);
  const bool renew = keeps_unsent || (has_expired && is_renewal_harmless(s.options));
  detach(s, fate, now);
  end_all_commands(s, status, text, keeps_unsent);
  if (!renew) end_calls(s, status, text.c_str(), false);
  if (!renew) queries_.session_lost(s, now);
  out_.emit(s, EventKind::session_lost, status, text);
  s.phase = renew ? Phase::waiting : Phase::lost;
  s.lost_status = status;
  s.attempt_until = s.commands_held_until = Mono::never();
  Queries::end_pause(s);
  s.commands.begin_anew();
  s.search.over();
  ++s.counters.sessions_lost;
  if (!renew) {
    set_state(s, SessionState::disconnected);
    return;
  }
  if (moves) s.who.cluster = {};
  start_new(s);
  set_state(s, SessionState::connecting_new);
  s.search.spend_credit();  // a cluster that expires sessions at once is met with backoff
  retry(s, {}, 0, now);
  out_.mark(s);
}

void Core::close(Session& s, bool keep, Mono now) {
  if (s.closing || s.phase == Phase::closed) return;
  if (s.bound()) flush_ack(s, now);
  const bool tells = !keep && s.who.may_exist() && s.phase != Phase::idle && s.phase != Phase::lost;
  s.closing = true;
  s.close_until = tells ? now + s.options.close_timeout_ns : now;
  end_for_close(s);
  if (!tells)
    return finish_close(s, s.phase == Phase::linking ? Fate::released : Fate::abandoned, now);
  if (s.bound()) out_.send(*s.link, wire::CloseSession{s.channel});
  out_.mark(s);
}

void Core::end_for_close(Session& s) {
  end_all_commands(s, RAFTCS_ERR_CLOSED, "the client was closed", false);
  end_calls(s, RAFTCS_ERR_CLOSED, "the client was closed", true);
}

void Core::finish_close(Session& s, Fate fate, Mono now) {
  s.close_until = now;  // for recover()
  detach(s, fate, now);
  queries_.session_closed(s, now);
  set_state(s, SessionState::disconnected);
  out_.emit(s, EventKind::closed);
  s.phase = Phase::closed;
  s.closing = true;
  s.attempt_until = s.deadline_at = s.commands_held_until = s.close_until = Mono::never();
  Admins::session_closed(s);
  s.search.wait_no_more();
  s.commands.clear();
  s.options.capabilities.clear();
}

}  // namespace raftcs::client
