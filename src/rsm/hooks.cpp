// hooks.cpp: the sink that state machines write into, timers and the session hooks.
//
// A push is numbered and stored when it is made, so that the window is exact for the next
// push of the same call; if the call then fails, what it pushed is taken back. Sink
// functions are called from C: nothing may be thrown through them.
#include <algorithm>
#include <new>

#include "rsm/applier.hpp"
#include "rsm/evicted_reply.hpp"

namespace raftcs::rsm {
namespace {

// The texts stay where they are; only pointers to them are made.
void c_strings(const Capabilities& capabilities, std::vector<const char*>* names,
               std::vector<const char*>* values) {
  names->clear();
  values->clear();
  for (const auto& [name, value] : capabilities) {
    names->push_back(name.c_str());
    values->push_back(value.c_str());
  }
}

}  // namespace

Applier::Call::Call(Applier* owner, Service* from, bool replies) : applier(owner), service(from) {
  sink.struct_size = sizeof sink;
  sink.ctx = this;
  sink.reply = replies ? &Applier::sink_reply
                       : [](const raftcs_sink_t*, uint32_t, int32_t, const void*,
                            size_t) -> raftcs_status_t { return RAFTCS_ERR_BAD_STATE; };
  sink.push = &Applier::sink_push;
  sink.next_session = &Applier::sink_next_session;
}

raftcs_status_t Applier::sink_reply(const raftcs_sink_t* sink, uint32_t entry, int32_t app_code,
                                    const void* data, size_t len) {
  auto* call = static_cast<Call*>(sink->ctx);
  Applier& a = *call->applier;
  if (entry >= a.waiting_.size() || (data == nullptr && len != 0))
    return RAFTCS_ERR_INVALID_ARGUMENT;
  Waiting& waiting = a.waiting_[entry];
  if (app_code < 0) {  // only the question of is_evicted() may have such a code
    const bool is_so =
        app_code == kReplyEvicted && a.out_->replies[waiting.reply_at].app_code == kReplyEvicted;
    return is_so ? RAFTCS_OK : RAFTCS_ERR_INVALID_ARGUMENT;
  }
  if (waiting.replied) return RAFTCS_ERR_BAD_STATE;
  if (len > std::min(kAnswerBytesMax, a.s_.limits.reply_bytes_max)) {
    if (a.s_.level >= kLevelEvictedReplies)
      a.out_->replies[waiting.reply_at].app_code = kReplyEvicted;
    return RAFTCS_ERR_TOO_LARGE;
  }
  if (!a.reply_copies_.has_room_for(len)) return call->reply_anew(&waiting, app_code, data, len);
  a.take_reply(&waiting, app_code, a.reply_copies_.copy_into_room(data, len));
  return RAFTCS_OK;
}

raftcs_status_t Applier::Call::reply_anew(Waiting* waiting, int32_t app_code, const void* data,
                                          size_t len) {
  try {
    applier->take_reply(waiting, app_code, applier->reply_copies_.copy(data, len));
  } catch (const std::bad_alloc&) {
    out_of_memory = true;
    return RAFTCS_ERR_NO_MEMORY;
  }
  return RAFTCS_OK;
}

void Applier::take_reply(Waiting* waiting, int32_t app_code, Bytes&& data) {
  Reply& reply = out_->replies[waiting->reply_at];
  reply.app_code = app_code;
  std::construct_at(&reply.data, std::move(data));  // it is empty: there is nothing to release
  waiting->replied = true;
}

raftcs_status_t Applier::sink_push(const raftcs_sink_t* sink, uint64_t session, const void* data,
                                   size_t len) {
  auto* call = static_cast<Call*>(sink->ctx);
  if (data == nullptr && len != 0) return RAFTCS_ERR_INVALID_ARGUMENT;
  try {
    return call->applier->push(call->service, SessionNum(session), data, len);
  } catch (const std::bad_alloc&) {
    call->out_of_memory = true;
    return RAFTCS_ERR_NO_MEMORY;
  }
}

raftcs_status_t Applier::push(Service* service, SessionNum to, const void* data, size_t len) {
  Session* session = s_.sessions.find(to);
  if (session == nullptr) {  // W-M2: no rows for those who are not there
    ++s_.pushes_dropped;
    return RAFTCS_OK;
  }
  const Limits& limits = s_.limits;
  if (len > std::min(kAnswerBytesMax, limits.push_bytes_max)) return RAFTCS_ERR_TOO_LARGE;
  if (session->pushes.size() >= limits.pushes_max ||
      session->push_bytes + len > limits.push_bytes_max)
    return RAFTCS_ERR_BUSY;
  if (s_.level >= kLevelServices && len > s_.push_room_bytes(*service, session->push_bytes))
    return RAFTCS_ERR_BUSY;
  store_push(*service, *session, Bytes::copy(data, len));
  return RAFTCS_OK;
}

Applier::PushRoom Applier::push_room(const raftcs_sink_t* sink, uint64_t sessions_max) {
  if (sink->push != &Applier::sink_push) return {};
  const auto* call = static_cast<const Call*>(sink->ctx);
  const State& state = call->applier->s_;
  if (state.sessions.size() > sessions_max) return {};
  PushRoom used;
  state.sessions.for_each([&used](const Session& each) {
    used = {std::max<uint64_t>(used.pushes, each.pushes.size()),
            std::max(used.bytes, each.push_bytes)};
  });
  const auto left = [](uint64_t limit, uint64_t taken) { return limit - std::min(limit, taken); };
  const uint64_t bytes =
      std::min({uint64_t{kAnswerBytesMax}, left(state.limits.push_bytes_max, used.bytes),
                state.push_room_bytes(*call->service, used.bytes) / 2});
  return {bytes == 0 ? 0 : left(state.limits.pushes_max, used.pushes), bytes};
}

void Applier::store_push(Service& service, Session& to, Bytes payload) {
  out_->pushes.push_back({to.num, to.last_push().next(), payload, now_, service.num});
  to.push_bytes += payload.size();
  service.push_bytes += payload.size();
  s_.push_bytes += payload.size();
  to.pushes.push_back({service.num, now_, std::move(payload)});
}

// They are delivered, or will never be.
void Applier::forget_pushes(const Session& session, PushId up_to) {
  for (size_t i = 0; i < session.pushes.size() && session.acked_push + i < up_to; ++i)
    s_.push_bytes -= session.pushes[i].payload.size();
  for (size_t i = 0; i < session.pushes.size() && session.acked_push + i < up_to; ++i)
    if (Service* from = s_.service(session.pushes[i].service))
      from->push_bytes -= session.pushes[i].payload.size();
}

void Applier::drop_pushes_from(size_t first) {
  while (out_->pushes.size() > first) {
    const Push& push = out_->pushes.back();
    if (Session* session = s_.sessions.find(push.session); session != nullptr) {
      s_.service(session->pushes[session->pushes.size() - 1].service)->push_bytes -=
          push.payload.size();
      session->push_bytes -= push.payload.size();
      s_.push_bytes -= push.payload.size();
      session->pushes.pop_back();
    }
    out_->pushes.pop_back();
  }
}

void Applier::hash_pushes_from(size_t first) {
  for (size_t i = first; i < out_->pushes.size(); ++i) {
    const Push& push = out_->pushes[i];
    const uint64_t h = mix(mix(s_.pushes_hash, push.session.value), push.id.value);
    s_.pushes_hash = hash64(h, push.payload.data(), push.payload.size());
  }
}

raftcs_status_t Applier::sink_next_session(const raftcs_sink_t* sink, uint64_t after,
                                           const char* name, const char* value,
                                           raftcs_live_session_t* out) {
  auto* call = static_cast<Call*>(sink->ctx);
  if (out == nullptr || out->struct_size < sizeof *out || (name == nullptr && value != nullptr))
    return RAFTCS_ERR_INVALID_ARGUMENT;
  try {
    SessionTable& sessions = call->applier->s_.sessions;
    const Session* s = sessions.next_after(SessionNum(after));
    while (s != nullptr && name != nullptr && !s->has_capability(name, value))
      s = sessions.next_after(s->num);
    if (s == nullptr) return RAFTCS_ERR_NOT_FOUND;
    c_strings(s->capabilities, &call->names, &call->values);
    out->connected = s->connected ? 1 : 0;
    out->session = s->num.value;
    out->capability_count = static_cast<uint32_t>(call->names.size());
    out->capability_names = call->names.data();
    out->capability_values = call->values.data();
    return RAFTCS_OK;
  } catch (const std::bad_alloc&) {
    call->out_of_memory = true;
    return RAFTCS_ERR_NO_MEMORY;
  }
}

// A call that may push and does not reply; what it pushed is taken back when it fails.
template <class F>
Status Applier::hook_call(Service* service, const char* function, F&& run) {
  const size_t first_push = out_->pushes.size();
  Call call(this, service, false);
  std::string what;
  raftcs_status_t status = service->call(function, index_, &what, [&] { return run(&call.sink); });
  if (call.out_of_memory) status = RAFTCS_ERR_NO_MEMORY;
  if (status == kCallSkipped) return Status::ok();
  if (status != RAFTCS_OK) {
    drop_pushes_from(first_push);
    return failed_ = service->failure(function, index_, status, what);
  }
  hash_pushes_from(first_push);
  return Status::ok();
}

Status Applier::session_hook(Service* service, const char* function, Hook hook,
                             const Session& session, int32_t end_reason) {
  if (hook == nullptr) return Status::ok();
  std::vector<const char*> names, values;
  c_strings(session.capabilities, &names, &values);
  std::vector<const void*> letters;
  std::vector<size_t> letter_sizes;
  for (size_t i = 0; end_reason != 0 && i < session.pushes.size(); ++i) {
    if (session.pushes[i].service != service->num) continue;
    letters.push_back(session.pushes[i].payload.data());
    letter_sizes.push_back(session.pushes[i].payload.size());
  }
  raftcs_session_event_t event{};
  event.struct_size = sizeof event;
  event.end_reason = end_reason;
  event.session = session.num.value;
  event.cluster_time_ns = now_.ns;
  event.capability_count = static_cast<uint32_t>(names.size());
  event.capability_names = names.data();
  event.capability_values = values.data();
  event.undelivered_count = static_cast<uint32_t>(letters.size());
  event.undelivered = letters.data();
  event.undelivered_len = letter_sizes.data();
  event.apply_version = service->apply_version;
  event.connected = session.connected && end_reason == 0 ? 1 : 0;
  event.index = index_.value;
  return hook_call(service, function,
                   [&](const raftcs_sink_t* sink) { return hook(service->sm, &event, sink); });
}

// Decides what the entry does, so where it cannot be said the replica halts, as in a hook.
Result<LogTime> Applier::timer_of(const Service& service) {
  LogTime at;
  std::string what;
  const raftcs_status_t status = service.next_timer(&at, &what);
  if (status == RAFTCS_OK) return at;
  return failed_ = service.failure("next_timer_ns", index_, status, what);
}

Status Applier::run_timer(Service* service) {
  raftcs_timer_t timer{};
  timer.struct_size = sizeof timer;
  timer.apply_version = service->apply_version;
  timer.cluster_time_ns = now_.ns;
  timer.index = index_.value;
  timer.unix_time_ms = s_.unix_ms(*service, now_);
  const auto run = function_of(*service->type, &raftcs_sm_type_t::timer);
  return hook_call(service, "timer",
                   [&](const raftcs_sink_t* sink) { return run(service->sm, &timer, sink); });
}

}  // namespace raftcs::rsm
