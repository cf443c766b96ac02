// outputs.hpp: what the engine's parts produce: events, frames, new connections and wake-ups.
//
// Collects them until the next take_effects(), and knows nothing of the parts themselves.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "client/session.hpp"
#include "client/timers.hpp"

namespace raftcs::client {

// Turns the event into that of a call that was shed. A retry with its deadline would fail again.
inline void mark_too_late(Event* event, Mono deadline, Mono now) {
  event->status = RAFTCS_ERR_BUSY;
  event->retry_after_ms = static_cast<int32_t>(
      std::min<uint64_t>(Deadline{now, deadline}.remaining_ms(now) + 1, INT32_MAX));
}

inline std::string given_up_text(std::string_view last_refusal) {
  if (last_refusal.empty()) return std::string(kTooLateText);
  return "the call could not start in time and has not run; the last refusal was: " +
         std::string(last_refusal);
}

class Outputs {
 public:
  Outputs(Links& links, Timers& timers) : links_(links), timers_(timers) {}

  Event& emit(const Session& s, EventKind kind);
  Event& emit(const Session& s, EventKind kind, raftcs_status_t status, std::string text);
  void retract_event() { effects_.events.pop_back(); }
  // Emits the final event of a call. The caller then removes the call, which needs no memory.
  Event& complete(Session& s, const PendingCall& c, raftcs_status_t status, int32_t outcome,
                  std::string text);

  // The next take_effects() flushes and arms the session.
  void mark(Session& s) {
    if (!s.dirty) dirty_.push_back(s.handle);
    s.dirty = true;
  }
  void arm(Session& s) { timers_.arm(Timers::Owner::session, s.handle, s.due(), &s.armed); }
  void arm(Link& l) { timers_.arm(Timers::Owner::link, l.id, l.due(), &l.armed); }
  template <class M>
  void send(Link& link, M message) {
    link.frames.add(wire::ClientMessage(std::move(message)));
    touch(link);
  }
  void touch(Link& link) {
    if (!link.dirty) dirty_links_.push_back(link.id);
    link.dirty = true;
  }
  void expect(Link& link, Mono now) {
    if (link.expected++ == 0) {
      link.heard = now;
      link.probed = false;
      arm(link);
    }
  }

  // Finds or opens a link, and counts one more user until unuse().
  Link* acquire(const Way& way, const Session& s, Mono now);
  void unuse(Link& link, Mono now);
  void close(LinkId link) { effects_.close.push_back(link); }
  void send_frames(Link& link);
  // Closes all links and discards everything except events. Changes nothing if it throws.
  void drop_all_links();

  // `flush` may mark further sessions.
  template <class Flush>
  void flush_marked(Flush&& flush) {
    for (size_t i = 0; i < dirty_.size(); ++i) flush(dirty_[i]);
    dirty_.clear();
  }
  Effects take();

 private:
  Links& links_;
  Timers& timers_;
  std::vector<SessionHandle> dirty_;
  std::vector<LinkId> dirty_links_;
  Effects effects_;
};

}  // namespace raftcs::client
