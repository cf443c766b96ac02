// session_ops.cpp: operations on sessions, and on time.
//
// What each does when its subject is unknown is part of the contract: closing, touching,
// acknowledging or expiring a session that is gone has no effect, leaves nothing behind
// and calls no hook (T-M22). Pushes to a session that is ending go nowhere: it has left
// the table when its hooks run (W-M8).
#include "rsm/applier.hpp"

namespace raftcs::rsm {

Status Applier::on(const CreateSession& op, uint64_t* outcome) {
  SessionStarted started;
  started.id = op.id;
  started.proof = op.proof;
  started.timeout_ms = op.timeout_ms;
  if (Session* known = s_.sessions.find_by_proof(op.proof);
      known != nullptr && !op.proof.is_zero()) {  // SE-08: asked again, or asked twice
    known->last_active = now_;
    started.num = known->num;
    started.id = known->id;
    started.timeout_ms = known->timeout_ms;
    started.capabilities = known->capabilities;
    started.existed = true;
    *outcome = known->num.value;
    out_->sessions_started.push_back(std::move(started));
    return Status::ok();
  }
  started.refused = refusal_of(op);
  if (started.refused.empty() && s_.sessions.has_id(op.id))
    started.refused = "another session has this id";
  if (started.refused.empty() && s_.sessions.size() >= s_.limits.sessions_max)
    started.refused = "the cluster has as many sessions as it allows";
  if (!started.refused.empty()) {
    out_->sessions_started.push_back(std::move(started));
    return Status::ok();
  }
  auto fresh = std::make_unique<Session>();
  fresh->id = op.id;
  fresh->proof = op.proof;
  fresh->timeout_ms = op.timeout_ms;
  fresh->created = now_;
  fresh->last_active = now_;
  fresh->capabilities = op.capabilities;
  const Session* session = s_.sessions.create(std::move(fresh));
  started.num = session->num;
  started.capabilities = op.capabilities;
  *outcome = session->num.value;
  for (const auto& service : s_.services) {
    if (service->has_tables)
      RCS_TRY(record_hook(*service, *session, false));
    else if (service->callers)
      continue;  // see meet_caller()
    else if (service->apart == nullptr)
      RCS_TRY(session_hook(service.get(), "session_started", service->type->session_started,
                           *session, 0));
    else if (!service->apart->writers)
      tell(*service, MeetSessions{{{session->num, session->connected, session->capabilities}}});
  }
  out_->sessions_started.push_back(std::move(started));
  return Status::ok();
}

Status Applier::end_session(SessionNum num, int32_t reason) {
  const std::unique_ptr<Session> session = s_.sessions.remove(num);
  s_.reply_bytes -= session->replies.bytes();
  forget_pushes(*session, session->last_push());
  for (const auto& service : s_.services) {
    if (service->has_tables)
      RCS_TRY(record_hook(*service, *session, true));
    else if (service->callers && service->callers->erase(num) == 0)
      continue;
    else if (service->apart == nullptr)
      RCS_TRY(session_hook(service.get(), "session_ended", service->type->session_ended, *session,
                           reason));
    else if (!service->apart->writers || service->apart->writers->sessions.erase(num) != 0)
      tell(*service, PartSession{num, reason});
  }
  out_->sessions_ended.push_back({num, reason});
  return Status::ok();
}

Status Applier::on(const CloseSession& op, uint64_t* outcome) {
  if (s_.sessions.find(op.session) == nullptr) return Status::ok();
  *outcome = 1;
  return end_session(op.session, RAFTCS_SESSION_END_CLOSED);
}

Status Applier::on(const Acknowledge& op, uint64_t* outcome) {
  Session* session = s_.sessions.find(op.session);
  if (session == nullptr) return Status::ok();
  session->last_active = now_;
  tell_taken(*session, op.up_to);
  forget_pushes(*session, op.up_to);
  session->acknowledge(op.up_to);
  *outcome = session->acked_push.value;
  return Status::ok();
}

Status Applier::on(const Touch& op, uint64_t* outcome) {
  for (SessionNum num : op.sessions) {
    Session* session = s_.sessions.find(num);
    if (session == nullptr) continue;
    session->last_active = now_;
    ++*outcome;
  }
  return Status::ok();
}

Status Applier::on(const Expire& op, uint64_t* outcome) {
  for (SessionNum num : op.sessions) {
    const Session* session = s_.sessions.find(num);
    if (session == nullptr || !session->silent_at(now_)) continue;  // D5, SE-03
    RCS_TRY(end_session(num, RAFTCS_SESSION_END_EXPIRED));
    *outcome = mix(*outcome, num.value);
  }
  return Status::ok();
}

// A timer runs once at an entry, and only when the entry's time has reached what the state
// machine wanted: the proposal alone decides nothing.
Status Applier::on(const Tick&, uint64_t* outcome) {
  ++out_->ticks;
  for (const auto& service : s_.services) {
    if (service->apart != nullptr) {
      if (!service->apart->writers || capabilities_of(*service).has(ServiceCapabilities::kTimers))
        tell(*service, Tick{});
      continue;
    }
    RCS_ASSIGN(at, timer_of(*service));
    if (at > now_) continue;
    RCS_TRY(run_timer(service.get()));
    *outcome = mix(*outcome, service->num.value);
  }
  return Status::ok();
}

Status Applier::on(const SetTimeOfDay& op, uint64_t*) {
  if (s_.level < kLevelTimeOfDay) return Status::ok();
  const int64_t seen_ms = s_.time_of_day ? s_.time_of_day->unix_ms(now_) : 0;
  s_.time_of_day = {op.time.epoch_ms, std::max(op.time.floor_ms, seen_ms)};
  for (Service* service : s_.without_tables) RCS_TRY(pass_time_of_day(*service));
  return Status::ok();
}

// A timer for a time of day is set in cluster time, so its service must get to set it again.
Status Applier::pass_time_of_day(Service& service) {
  if (!s_.gets_time_of_day(service)) return Status::ok();
  if (service.apart != nullptr) {
    give(service, SetTimeOfDay{*s_.time_of_day});
    return Status::ok();
  }
  RCS_ASSIGN(at, timer_of(service));
  return at == LogTime::never() ? Status::ok() : run_timer(&service);
}

Status Applier::on(const Presence& op, uint64_t* outcome) {
  for (SessionNum num : op.connected) RCS_TRY(set_connected(num, true, outcome));
  for (SessionNum num : op.gone) RCS_TRY(set_connected(num, false, outcome));
  return Status::ok();
}

Status Applier::set_connected(SessionNum num, bool connected, uint64_t* outcome) {
  Session* session = s_.sessions.find(num);
  if (session == nullptr || session->connected == connected) return Status::ok();
  session->connected = connected;
  *outcome = mix(*outcome, num.value);
  for (const auto& service : s_.services) {
    if (service->apart != nullptr) {
      const std::optional<Writers>& writers = service->apart->writers;
      if (writers && (!capabilities_of(*service).has(ServiceCapabilities::kPresence) ||
                      !writers->sessions.contains(num)))
        continue;
      Presence change;
      (connected ? change.connected : change.gone).push_back(num);
      tell(*service, change);
      continue;
    }
    if (service->callers && !service->callers->contains(num)) continue;
    const auto hook = function_of(*service->type, &raftcs_sm_type_t::session_presence);
    RCS_TRY(session_hook(service.get(), "session_presence", hook, *session, 0));
  }
  out_->presence.push_back({num, connected});
  return Status::ok();
}

Status Applier::on(const TakeOver& op, uint64_t* outcome) {
  Session* session = s_.sessions.find(op.session);
  if (session == nullptr) return Status::ok();
  if (supersedes(op.holder, session->holder)) {
    session->holder = op.holder;
    if (s_.level >= kLevelOrder) session->overtaken_below = session->highest_request;
    session->last_active = now_;
  }
  *outcome = session->holder.value;
  out_->takeovers.push_back({session->num, session->holder});
  return Status::ok();
}

Status Applier::on(const ReleaseReplies& op, uint64_t* outcome) {
  if (s_.level < kLevelIdleReplies) return Status::ok();
  for (const auto& [num, lowest] : op.lowest_pending) {
    Session* session = s_.sessions.find(num);
    if (session == nullptr) continue;
    session->replies.enter(index_);
    s_.reply_bytes -= session->replies.raise_floor(lowest);
    *outcome = mix(*outcome, session->replies.floor().value);
  }
  return Status::ok();
}

Status Applier::on(const NoteWriter& op, uint64_t* outcome) {
  Session* session = s_.sessions.find(op.session);
  if (session == nullptr || s_.level < kLevelPermissions) return Status::ok();
  if (session->writes_to.emplace(op.service, op.name).second) out_->writers.push_back(op);
  *outcome = session->writes_to.size();
  return Status::ok();
}

}  // namespace raftcs::rsm
