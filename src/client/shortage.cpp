// shortage.cpp: the engine goes on after memory has run out in the middle of an input.
//
// Sessions, their commands and their calls are whole at any such moment (core.hpp). Links,
// channels, timers and the counts of awaited answers may not be. So these are thrown away, and each
// session goes on as after a lost connection. If memory runs out in that, too, it begins again.
#include "client/core.hpp"

namespace raftcs::client {
namespace {

using Stage = PendingCall::Stage;

constexpr const char* kShortageText =
    "the connection was given up because this process had run out of memory";

}  // namespace

void Core::recover(Mono now) {
  effects_.close.reserve(effects_.close.size() + links_.all().size());
  forget_links(now);
  for (const auto& s : sessions_)
    if (s && s->phase != Phase::closed) recover(*s, now);
  was_interrupted = false;
}

// Requires: room in effects_.close. Needs no other memory.
void Core::forget_links(Mono now) {
  for (const auto& link : links_.all()) effects_.close.push_back(link->id);
  effects_.open.clear();
  effects_.send.clear();
  links_.clear();
  dirty_links_.clear();
  nearby_.clear();
  dirty_.clear();
  timers_ = {};
  for (const auto& each : sessions_) {
    if (!each) continue;
    Session& s = *each;
    if (s.bound()) s.search.left(now - s.bound_since, s.progressed);
    if (s.bound() || s.searching()) s.phase = Phase::waiting;
    s.link = nullptr;
    s.channel = 0;
    s.nearby = nullptr;
    s.armed = Mono::never();
    s.dirty = false;
    s.commands.unbound();
    s.contact.ask_no_more();
    s.queries.inflight = s.queries.outside = 0;
  }
}

void Core::recover(Session& s, Mono now) {
  for (uint32_t slot = s.calls.first; slot != 0;) {
    PendingCall& c = calls_.at(slot);
    const uint32_t after = c.after;
    if (may_be_done(c)) {
      end_call(s, slot, RAFTCS_ERR_UNREACHABLE, kUnknown, kShortageText);
    } else {
      c.stage = Stage::waiting;
      if (c.admin) s.admins_at = now;
    }
    slot = after;
  }
  if (s.closing) end_for_close(s);
  if (s.close_until <= now) return finish_close(s, Fate::abandoned, now);
  ready_queries(s);
  mark(s);
  if (!s.searching()) return set_state(s, SessionState::disconnected);
  s.search.note(RAFTCS_ERR_NO_MEMORY, kShortageText);
  set_state(s,
            s.who.is_created() ? SessionState::connecting_existing : SessionState::connecting_new);
  retry(s, {}, 0, now);
}

}  // namespace raftcs::client
