// out_of_memory.cpp: recovers the engine after an allocation failure while it handles an input.
//
// Sessions, commands and calls are always consistent at that point (core.hpp). Links, channels,
// timers and pending-reply counts may not be. So these are discarded, and each session resumes as
// after a lost connection. If recovery also runs out of memory, it restarts.
#include "client/core.hpp"

namespace raftcs::client {
namespace {

constexpr const char* kShortageText =
    "the connection was closed because this process had run out of memory";

}  // namespace

void Core::recover(Mono now) {
  forget_links(now);
  for (const auto& s : sessions_)
    if (s && s->phase != Phase::closed) recover(*s, now);
  was_interrupted = false;
}

// Only its first step needs memory.
void Core::forget_links(Mono now) {
  out_.drop_all_links();
  queries_.forget_links();
  for (const auto& each : sessions_) {
    if (!each) continue;
    Session& s = *each;
    if (s.bound()) s.search.left(now - s.bound_since, s.progressed);
    if (s.bound() || s.searching()) s.phase = Phase::waiting;
    s.link = nullptr;
    s.channel = 0;
    s.armed = Mono::never();
    s.dirty = false;
    s.commands.unbound();
    s.contact.ask_no_more();
  }
}

void Core::recover(Session& s, Mono now) {
  for (uint32_t slot = s.calls.first; slot != 0;) {
    const PendingCall& c = calls_.at(slot);
    const uint32_t after = c.after;
    if (c.admin) admins_.restart(s, slot, kShortageText, now);
    slot = after;
  }
  if (s.closing) end_for_close(s);
  if (s.close_until <= now) return finish_close(s, Fate::abandoned, now);
  queries_.ready_all(s);
  out_.mark(s);
  if (!s.searching()) return set_state(s, SessionState::disconnected);
  s.search.note(RAFTCS_ERR_NO_MEMORY, kShortageText);
  set_state(s,
            s.who.is_created() ? SessionState::connecting_existing : SessionState::connecting_new);
  retry(s, {}, 0, now);
}

}  // namespace raftcs::client
