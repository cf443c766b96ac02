// engine.cpp: the public face, the clockwork and the outputs. The rules are in the files
// that core.hpp names.
#include "client/engine.hpp"

#include <new>

#include "client/core.hpp"

namespace raftcs::client {

// --- clockwork ------------------------------------------------------------------------

SessionHandle Core::add(const SessionOptions& options) {
  RCS_CHECK(!options.endpoints.empty());
  // Not everyone to the first (W-C15).
  const uint64_t turn = random_.below(options.endpoints.size());
  const auto handle = static_cast<SessionHandle>(sessions_.size() + 1);
  auto s = std::make_unique<Session>(handle, options, turn);
  start_new(*s);
  sessions_.push_back(std::move(s));
  return handle;
}

void Core::tick(Mono now) {
  while (!timers_.empty() && timers_.top().at <= now) {
    const Timers::Entry e = timers_.pop();
    if (e.owner == Timers::Owner::session) {
      if (!has(e.id) || session(e.id).armed != e.at) continue;
      session(e.id).armed = Mono::never();
      on_session_timer(session(e.id), now);
      out_.arm(session(e.id));
    } else {
      Link* link = links_.find(e.id);
      if (link == nullptr || link->armed != e.at) continue;
      link->armed = Mono::never();
      on_link_timer(*link, now);
    }
  }
}

Mono Core::next_deadline() {
  while (!timers_.empty()) {
    const Timers::Entry& e = timers_.top();
    Link* link = e.owner == Timers::Owner::link ? links_.find(e.id) : nullptr;
    const bool live = e.owner == Timers::Owner::session ? has(e.id) && session(e.id).armed == e.at
                                                        : link != nullptr && link->armed == e.at;
    if (live) return e.at;
    timers_.pop();
  }
  return Mono::never();
}

void Core::on_session_timer(Session& s, Mono now) {
  if (s.phase == Phase::closed) return;
  if (s.deadline_at <= now) expire_operations(s, now);
  if (s.close_until <= now) {
    finish_close(s, Fate::abandoned, now);
    return;
  }
  if (s.commands.claim_until() <= now) {
    s.commands.look_at_claims(now);
    out_.mark(s);  // what waits for room may have it now
  }
  if (s.commands.widen_at() <= now) {
    s.commands.widen();
    out_.mark(s);
  }
  if (s.commands_held_until <= now) {
    s.commands_held_until = Mono::never();
    out_.mark(s);
  }
  if (s.admins.due() <= now) admins_.tick(s, now);
  if (s.queries.due() <= now) queries_.tick(s, now);
  if (s.phase == Phase::waiting && s.search.wake_at() <= now) {
    begin_attempt(s, now);
  } else if ((s.phase == Phase::linking || s.phase == Phase::asking) && s.attempt_until <= now) {
    attempt_timed_out(s, now);
  } else if (s.phase == Phase::linking) {
    race_others(s, now);
  } else if (s.bound() && s.stalled_at() <= now) {
    leave(s, {}, Fate::abandoned, now);
  } else if (s.bound() && s.fetch_dropped_at() <= now) {
    fetch_dropped(s, now);
  } else if (s.bound()) {
    look_at_keep_alive(s, now);
  }
  if (s.risky_at() <= now) warn(s);
}

void Core::on_link_timer(Link& link, Mono now) {
  if (link.users == 0 && link.unused_until() <= now) {
    drop_link(link.id, true, now);
    return;
  }
  if (link.users > 0 && link.direct.due() <= now) try_straight(link, now);
  if (link.expected > 0) {
    const DurationNs silent = now - link.heard;
    if (silent >= link.patience_ns()) {
      drop_link(link.id, true, now);
      return;
    }
    if (link.ready && !link.probed && silent >= link.silence_ns / 2) {
      link.probed = true;
      out_.send(link, wire::TopologyRequest{});
    }
  }
  queries_.link_timer(link, now);
  out_.arm(link);
}

void Core::expire_operations(Session& s, Mono now) {
  Mono earliest = Mono::never();
  expire_commands(s, now, &earliest);
  expire_calls(s, now, &earliest);
  s.deadline_at = earliest;
}

// --- outputs ----------------------------------------------------------------------------

void Core::flush(Session& s, Mono now) {
  s.dirty = false;
  if (s.closing) return;
  if (s.bound()) {
    flush_ack(s, now);
    flush_commands(s, now);
  }
  queries_.flush(s, now);
}

// The library never prints, so open sessions report it as a state event.
void Core::report_failed_check() {
  const Status failure = unowned_checks_.unreported();
  if (failure.is_ok()) return;
  for (const auto& s : sessions_) {
    if (!s || s->shown == SessionState::disconnected || s->closing) continue;
    if (s->shown == SessionState::connected && !s->bound()) continue;
    Event& event = tell_state(*s, s->shown);
    event.status = failure.code();
    event.text = failure.text();
    unowned_checks_.set_reported();
  }
}

Effects Core::take_effects(Mono now) {
  out_.flush_marked([&](SessionHandle handle) {
    if (!has(handle)) return;
    Session& s = session(handle);
    flush(s, now);
    out_.arm(s);
  });
  if (topology_dirty_) tell_topology();
  report_failed_check();
  return out_.take();
}

// --- the public face --------------------------------------------------------------------

struct Engine::Impl : Core {
  using Core::Core;

  template <class Input>
  auto run(Mono now, Input&& input) {
    const CheckScope no_node(nullptr);  // a state machine may call a client on its node's thread
    if (was_interrupted) recover(now);
    try {
      return input();
    } catch (const std::bad_alloc&) {
      was_interrupted = true;
      throw;
    }
  }
  // For an input that changes nothing before has_begun(), and that recover() continues after that.
  template <class Input, class HasBegun>
  void run_all_or_nothing(Mono now, Input&& input, HasBegun&& has_begun) {
    const CheckScope no_node(nullptr);
    if (was_interrupted) recover(now);
    try {
      input();
    } catch (const std::bad_alloc&) {
      if (!has_begun()) throw;
      was_interrupted = true;
    }
  }
};

Engine::Engine(const std::array<uint64_t, 4>& seed) : impl_(std::make_unique<Impl>(seed)) {}
Engine::~Engine() = default;

SessionHandle Engine::add(const SessionOptions& options) { return impl_->add(options); }

void Engine::open(SessionHandle h, Mono now) {
  if (impl_->has(h)) impl_->run(now, [&] { impl_->open(impl_->session(h), now); });
}

Status Engine::resume(SessionHandle h, const Bytes& token, Mono now) {
  if (!impl_->has(h)) return Status(RAFTCS_ERR_BAD_HANDLE, "no such session");
  Session& s = impl_->session(h);
  const bool was_idle = s.phase == Phase::idle;
  Status status;
  impl_->run_all_or_nothing(
      now, [&] { status = impl_->resume(s, token, now); },
      [&] { return was_idle && s.searching(); });
  return status;
}

void Engine::call(Call call, Mono now) {
  if (!impl_->has(call.session)) return;
  Session& s = impl_->session(call.session);
  const uint64_t submitted = s.counters.submitted;
  const auto let_in = [&] {
    switch (call.kind) {
      case Call::Kind::submit:
        return impl_->submit(s, std::move(call), now);
      case Call::Kind::query:
        return impl_->query(s, std::move(call), now);
      case Call::Kind::admin:
        return impl_->admin(s, std::move(call), now);
    }
  };
  impl_->run_all_or_nothing(now, let_in, [&] { return s.counters.submitted != submitted; });
}

bool Engine::cancel(SessionHandle h, uint64_t op_id, Mono now) {
  return impl_->has(h) && impl_->run(now, [&] { return impl_->cancel(impl_->session(h), op_id); });
}

void Engine::taken(SessionHandle h, uint32_t life, uint64_t request) {
  if (impl_->has(h)) impl_->taken(impl_->session(h), life, request);
}

void Engine::ack(SessionHandle h, uint32_t life, PushId up_to, Mono now) {
  if (impl_->has(h)) impl_->run(now, [&] { impl_->ack(impl_->session(h), life, up_to); });
}

void Engine::count_pushes_as_taken(SessionHandle h, uint32_t life, PushId up_to) {
  if (impl_->has(h) && impl_->session(h).who.life == life)
    impl_->session(h).pushes.count_as_taken(up_to.value);
}

void Engine::close(SessionHandle h, bool keep, Mono now) {
  if (impl_->has(h)) impl_->run(now, [&] { impl_->close(impl_->session(h), keep, now); });
}

void Engine::forget(SessionHandle h) {
  if (impl_->has(h) && impl_->session(h).phase == Phase::closed) impl_->forget(h);
}

SessionInfo Engine::info(SessionHandle h) const {
  if (!impl_->has(h)) return {};
  const Session& s = impl_->session(h);
  SessionInfo info = s.counters;
  info.state = s.shown;
  info.session_id = s.who.id;
  if (s.cluster != nullptr) info.leader = s.cluster->leader.id;
  if (s.who.is_created()) info.session_timeout_ms = s.contact.timeout_ms;
  info.trouble = s.search.trouble();
  info.malformed_frames = impl_->malformed;
  return info;
}

Result<Bytes> Engine::export_session(SessionHandle h) {
  if (!impl_->has(h)) return Status(RAFTCS_ERR_BAD_HANDLE, "no such session");
  return impl_->export_session(impl_->session(h));
}

void Engine::receive(LinkId link, const Bytes& frame, Mono now) {
  impl_->run(now, [&] { impl_->receive(link, frame, now); });
}
void Engine::link_down(LinkId link, Mono now) {
  impl_->run(now, [&] { impl_->drop_link(link, false, now); });
}
void Engine::link_moves(LinkId link, Mono now) {
  impl_->run(now, [&] { impl_->link_moves(link, now); });
}
void Engine::handshake_progressed(LinkId link, Mono at) { impl_->handshake_progressed(link, at); }
void Engine::link_trouble(LinkId link, const std::string& text, ConnectCause cause) {
  if (!impl_->was_interrupted) impl_->link_trouble(link, text, cause);  // else it is given up
}
void Engine::link_refused(LinkId link) {
  if (!impl_->was_interrupted) impl_->link_refused(link);
}
void Engine::tick(Mono now) {
  impl_->run(now, [&] { impl_->tick(now); });
}
Mono Engine::next_deadline() const { return impl_->next_deadline(); }
Effects Engine::take_effects(Mono now) {
  return impl_->run(now, [&] { return impl_->take_effects(now); });
}
uint64_t Engine::malformed_frames() const { return impl_->malformed; }

}  // namespace raftcs::client
