// requests.cpp: commands between the program and the server that serves the session.
//
// Commands decides what to send and tracks outcomes. This file admits or rejects calls, sends
// frames, handles replies, and completes each call with one event. A BUSY reply settles that
// attempt and pauses the session's commands. Later commands in flight are rejected too, to preserve
// their order (server/admission/request_order.hpp).
#include <utility>

#include "client/core.hpp"

namespace raftcs::client {
namespace {

// Returns true for rejections after which the command is sent again.
bool is_retriable(const wire::RequestError& m) {
  return m.status == RAFTCS_ERR_BUSY || m.status == RAFTCS_ERR_NO_LEADER ||
         m.status == RAFTCS_ERR_NOT_LEADER || m.status == RAFTCS_ERR_DROPPED ||
         // There is room again once older replies are released.
         (m.status == RAFTCS_ERR_RESOURCE_LIMIT && m.retry_after_ms != wire::kNeverAgain);
}

// These errors show that a command has run, or what it has found, but carry no index.
bool reveals_state(const wire::RequestError& m) {
  return m.status == RAFTCS_ERR_EVICTED || m.status == RAFTCS_ERR_ALREADY_EXISTS ||
         m.status == RAFTCS_ERR_MISUSE || m.status == RAFTCS_ERR_PLUGIN_FAILED;
}

constexpr const char* kAmbiguousText =
    "this command equals one in the resumed session's token, but follows new commands, so it may "
    "be a retry or a new command. It was not sent, and the token's command may have run. If it is "
    "new, submit it again. Resubmit a token's commands before any other";

const char* lost_session_text(const Session& s) {
  if (s.lost_status == RAFTCS_ERR_SESSION_REJECTED) return s.rejection.c_str();
  if (s.lost_status == RAFTCS_ERR_SESSION_EXPIRED)
    return "the session is lost. Open the client again, or set client.expiry = renew";
  if (s.lost_status != RAFTCS_ERR_WRONG_CLUSTER)
    return "the session is lost. Open the client again for a new session";
  if (!s.options.cluster.is_zero())
    return "the session is lost: the servers belong to another cluster than client.cluster_id. "
           "Correct that setting or client.endpoints";
  return "the session is lost: the servers belong to another cluster, as after a restore. Open the "
         "client again, or set client.expiry = renew_any";
}

std::string cut_off_text(const Session& s, const PendingCall& c) {
  if (s.bound() && !c.last_refusal.empty())
    return "the watch's last result may be out of date: " + c.last_refusal.str();
  std::string text = "the watch is cut off from the cluster, so its last result may be out of date";
  if (s.phase == Phase::idle) return text + ": the client was never opened";
  if (s.phase == Phase::lost && s.lost_status == RAFTCS_ERR_WRONG_CLUSTER)
    return text + ": the servers now belong to another cluster. Open the client again";
  if (s.searching() && s.search.trouble() != RAFTCS_OK) text += ": " + s.search.trouble_text();
  return text;
}

}  // namespace

// --- admission ----------------------------------------------------------------------------

// Returns true if the call is admitted. Otherwise completes it with an event of this kind.
bool Core::admit(Session& s, EventKind kind, const Engine::Call& call) {
  raftcs_status_t status = RAFTCS_OK;
  const char* text = "";
  if (s.closing || s.phase == Phase::closed) {
    status = RAFTCS_ERR_CLOSED;
    text = "the client is closed";
  } else if (s.counters.outstanding >= s.options.outstanding_max) {
    status = RAFTCS_ERR_BUSY;
    text = "too many operations are outstanding";
  } else if (s.phase == Phase::lost && kind != EventKind::admin_reply && !call.watch) {
    status = s.lost_status;
    text = lost_session_text(s);
  }
  if (status == RAFTCS_OK) return true;
  Event& e = out_.emit(s, kind, status, text);
  ++s.counters.submitted;
  ++s.counters.completed;
  e.outcome = kNotApplied;
  e.tag = call.tag;
  e.op_id = call.op_id;
  if (status == RAFTCS_ERR_BUSY) e.retry_after_ms = 10;
  return false;
}

void Core::submit(Session& s, Engine::Call&& call, Mono now) {
  if (!admit(s, EventKind::reply, call)) return;
  s.options.use->raise_to(SessionUse::Level::commands);
  Command c;
  c.slot = Command::Slot::live;
  c.op_id = call.op_id;
  c.tag = call.tag;
  c.submitted_at = now;
  c.deadline = call.deadline;
  c.service = std::move(call.service);
  c.payload = std::move(call.payload);
  const Commands::Added added = s.commands.add(std::move(c), now);
  s.count_in(added == Commands::Added::pending ? call.deadline : now);
  out_.mark(s);
  if (added == Commands::Added::pending) return;
  const auto is_it = [&call](const Command& each) { return each.op_id == call.op_id; };
  end_commands(s, is_it, RAFTCS_ERR_EVICTED, kAmbiguousText);
}

void Core::query(Session& s, Engine::Call&& call, Mono now) {
  if (admit(s, EventKind::query_reply, call)) queries_.add(s, std::move(call), now);
}

void Core::admin(Session& s, Engine::Call&& call, Mono now) {
  if (admit(s, EventKind::admin_reply, call)) admins_.add(s, std::move(call), now);
}

// --- sending ------------------------------------------------------------------------------

struct Core::CommandsOut {
  Core& core;
  Session& s;
  Mono now;

  bool takes(const Bytes& payload) const { return !s.link->too_large(payload); }
  void send(uint64_t id, uint64_t lowest, const Command& c, const wire::RequestHints& hints) const {
    s.link->frames.add_request(s.channel, RequestId(id), RequestId(lowest), c.service,
                               c.payload.data(), c.payload.size(), hints);
    core.out_.touch(*s.link);
    core.out_.expect(*s.link, now);
    if (c.resend) ++s.counters.resent;
    s.contact.sent(now);
  }
  bool is_too_late(const Command& c) const {
    return s.is_too_late({c.submitted_at, c.deadline}, s.counters.latency_us * 1'000, now);
  }
  void fail(const Command& c, uint64_t request) const {
    if (takes(c.payload))
      mark_too_late(&core.fail_command(s, c.op_id, c.tag, kNotApplied, request, RAFTCS_ERR_BUSY,
                                       given_up_text(s.refusal_of(c))),
                    c.deadline, now);
    else
      core.fail_command(s, c.op_id, c.tag, kNotApplied, request, RAFTCS_ERR_TOO_LARGE,
                        s.link->too_large_text(c.payload));
  }
};

void Core::flush_commands(Session& s, Mono now) {
  if (s.commands_held_until != Mono::never()) return;
  s.commands.flush(s.link->welcome.requests_max, s.link->expected, now, CommandsOut{*this, s, now});
}

// --- replies ------------------------------------------------------------------------------

void Core::on_response(Session& s, wire::Response& m, Mono now) {
  if (!s.bound()) return;
  s.contact.heard(now);
  if (!m.may_renew) s.rely_on();
  s.own_writes().saw(m.index);
  const Command* c = s.commands.on_wire(m.id.value);
  if (c == nullptr) {  // abandoned, already answered, or not sent on this binding
    ++s.counters.late_replies;
    return;
  }
  if (const int64_t us = s.commands.latency_us(m.id.value, now); us >= 0)
    smooth(&s.counters.latency_us, us);
  Event& e = end_command(s, c->op_id, c->tag, kApplied, m.id.value);
  s.commands.answered(m.id.value, now);
  s.link->answered();
  s.progressed = true;
  s.pause.reset();
  e.app_code = m.app_code;
  e.index = m.index.value;
  e.data = std::move(m.result);
  if (s.commands.has_more()) out_.mark(s);
}

void Core::on_request_error(Session& s, const wire::RequestError& m, Mono now) {
  if (!s.bound()) return;
  s.contact.heard(now);
  const uint64_t id = m.id.value;
  const Command* c = s.commands.on_wire(id);
  if (c == nullptr) {
    ++s.counters.late_replies;
    return;
  }
  if (m.status == RAFTCS_ERR_SESSION_EXPIRED) return expired(s, Fate::abandoned, now);
  // The caller decides whether to wait for disk space. Retry only to learn the outcome of an
  // earlier attempt that may have been applied.
  const bool ask_again = m.status == RAFTCS_ERR_NO_SPACE && c->unsettled > 1;
  if (ask_again || is_retriable(m)) {
    s.last_refusal = m.text;
    s.commands.send_again(id, m.status != RAFTCS_ERR_DROPPED);
    s.link->answered();
    const bool is_full = m.status == RAFTCS_ERR_BUSY || m.status == RAFTCS_ERR_RESOURCE_LIMIT;
    if (is_full && s.commands_held_until == Mono::never()) s.commands.narrow();
    if (m.status == RAFTCS_ERR_RESOURCE_LIMIT) s.commands.make_room(now);
    s.hold(&s.commands_held_until, m.retry_after_ms, random_, now);
    s.refused_until = s.commands_held_until;
    out_.arm(s);
    return;
  }
  Event& e = fail_command(s, c->op_id, c->tag, kNone, id, m.status, m.text);
  if (reveals_state(m)) s.own_writes().open_gap();
  const bool is_gone = m.status == RAFTCS_ERR_EVICTED;  // its reply was evicted (CMD-10)
  // The log has recorded this failure under the request id, so no earlier attempt can be applied.
  if (m.retry_after_ms == wire::kNeverAgain) s.commands.settle(id);
  if (m.retry_after_ms == wire::kNeverAgain && m.status == RAFTCS_ERR_TIMED_OUT)
    mark_too_late(&e, c->deadline, now);
  e.index = m.index.value;
  e.app_code = m.app_code;
  e.outcome = s.commands.refused(id, is_gone, now);
  s.link->answered();
  if (s.commands.has_more()) out_.mark(s);
}

// --- completion ---------------------------------------------------------------------------

// `request` is nonzero if tokens list the command until the application takes this event.
Event& Core::end_command(Session& s, uint64_t op_id, uint64_t tag, int32_t outcome,
                         uint64_t request) {
  Event& e = out_.emit(s, EventKind::reply);
  --s.counters.outstanding;
  ++s.counters.completed;
  e.tag = tag;
  e.op_id = op_id;
  e.outcome = outcome;
  if (request != 0) {
    e.life = s.who.life;
    e.request = request;
  }
  return e;
}

Event& Core::fail_command(Session& s, uint64_t op_id, uint64_t tag, int32_t outcome,
                          uint64_t request, raftcs_status_t status, std::string text) {
  Event& e = end_command(s, op_id, tag, outcome, request);
  e.status = status;
  e.text = std::move(text);
  return e;
}

// Fails the commands for which is_it(command) is true, and returns their number.
template <class IsIt>
size_t Core::end_commands(Session& s, IsIt&& is_it, raftcs_status_t status,
                          const std::string& text) {
  size_t count = 0;
  const uint32_t inflight = s.commands.inflight();
  s.commands.end_those(is_it, [&](uint64_t op_id, uint64_t tag, int32_t outcome, uint64_t id) {
    fail_command(s, op_id, tag, outcome, id, status, text);
    ++count;
  });
  for (uint32_t n = inflight - s.commands.inflight(); n > 0; --n) s.link->answered();
  if (count > 0) out_.mark(s);  // the window may have opened
  return count;
}

void Core::expire_commands(Session& s, Mono now, Mono* earliest) {
  const auto is_late = [&](const Command& c) {
    if (c.deadline > now) *earliest = std::min(*earliest, c.deadline);
    return c.deadline <= now;
  };
  if (s.bound() && !s.last_refusal.empty()) {
    const auto was_refused = [&](const Command& c) {
      return c.deadline <= now && !s.refusal_of(c).empty();
    };
    end_commands(s, was_refused, RAFTCS_ERR_TIMED_OUT,
                 "the deadline has passed; the last refusal was: " + s.last_refusal);
  }
  end_commands(s, is_late, RAFTCS_ERR_TIMED_OUT, late_text(s));
}

void Core::end_call(Session& s, uint32_t slot, raftcs_status_t status, std::string text) {
  const PendingCall& c = calls_.at(slot);
  if (c.admin)
    admins_.end(s, slot, status, may_be_done(c) ? kUnknown : kNotApplied, std::move(text));
  else
    queries_.end(s, slot, status, kNotApplied, std::move(text));
}

// Watches outlive their session, as admin calls do.
void Core::end_calls(Session& s, raftcs_status_t status, const char* text, bool admins_too) {
  for (uint32_t slot = s.calls.first; slot != 0;) {
    const PendingCall& c = calls_.at(slot);
    const uint32_t after = c.after;
    if (admins_too || (!c.admin && !c.watch)) end_call(s, slot, status, text);
    slot = after;
  }
}

void Core::expire_calls(Session& s, Mono now, Mono* earliest) {
  for (uint32_t slot = s.calls.first; slot != 0;) {
    const PendingCall& c = calls_.at(slot);
    const uint32_t after = c.after;
    if (c.deadline > now) {
      *earliest = std::min(*earliest, c.deadline);
    } else if (c.watch && c.watch->is_cut_off(now)) {
      end_call(s, slot, RAFTCS_ERR_UNREACHABLE, cut_off_text(s, c));
    } else if (c.watch) {
      end_call(s, slot, RAFTCS_ERR_TIMED_OUT, "the watch has had no new result within the timeout");
    } else if (c.admin) {
      admins_.time_out(s, slot, late_text(s, c), now);
    } else {
      end_call(s, slot, RAFTCS_ERR_TIMED_OUT, late_text(s, c));
    }
    slot = after;
  }
}

bool Core::cancel(Session& s, uint64_t op_id) {
  const char* text = "cancelled by the caller";
  const auto is_it = [&](const Command& c) { return c.op_id == op_id; };
  if (end_commands(s, is_it, RAFTCS_ERR_CANCELLED, text) > 0) return true;
  for (uint32_t slot = s.calls.first; slot != 0; slot = calls_.at(slot).after) {
    const PendingCall& c = calls_.at(slot);
    if (c.op_id != op_id) continue;
    end_call(s, slot, RAFTCS_ERR_CANCELLED, text);
    return true;
  }
  return false;
}

void Core::taken(Session& s, uint32_t life, uint64_t request) {
  if (life == s.who.life) s.commands.taken(request);
}

}  // namespace raftcs::client
