// contact.hpp: session liveness: the last contact with the server, and keep-alives.
//
// A keep-alive is sent when the client has sent nothing for an interval, since any traffic is a
// sign of life (KAL-09), or when the server has answered nothing for one. A server without a
// majority may answer nothing else, but its echo shows that it still keeps the session (KAL-13). If
// the echoes stop for long, another server has the session by then, and the client looks for it
// (KAL-05).
#pragma once

#include <algorithm>
#include <cstdint>

#include "client/engine.hpp"

namespace raftcs::client {

class Contact {
 public:
  explicit Contact(const SessionOptions& options)
      : timeout_ms(options.session_timeout_ms), keep_alive_ns_(options.keep_alive_ns) {}

  uint64_t timeout_ms;  // of the session, in force
  DurationNs timeout_ns() const {
    return static_cast<DurationNs>(std::min<uint64_t>(timeout_ms, UINT32_MAX)) * kNsPerMs;
  }
  DurationNs interval_ns() const {
    return keep_alive_ns_ > 0 ? keep_alive_ns_ : std::max(timeout_ns() / 3, kNsPerMs);
  }

  // The cluster has shown that it keeps the session.
  void heard(Mono now) {
    heard_ = now;
    has_warned_ = false;
  }
  // Most of the session's time is over since then (KAL-08). Told once.
  Mono risky_at() const { return has_warned_ ? Mono::never() : heard_ + timeout_ns() / 100 * 85; }
  void warn() { has_warned_ = true; }
  bool has_warned() const { return has_warned_; }

  // Something was sent on the session's channel.
  void sent(Mono now) { sent_ = now; }
  // `answered`: when a command was, if some wait for their answer; else never().
  Mono keep_alive_at(Mono answered) const {
    if (awaits_echo()) return asked_at_ + echo_wait_ns();
    const Mono silent =
        answered == Mono::never() ? answered : std::max(answered, asked_at_) + interval_ns();
    return std::min(sent_ + interval_ns(), silent);
  }
  // A keep-alive leaves with this timestamp.
  uint64_t ask(Mono now) {
    asked_ = now.ns > 0 ? static_cast<uint64_t>(now.ns) : 1;
    sent_ = asked_at_ = now;
    return asked_;
  }
  bool awaits_echo() const { return asked_ != 0; }
  void ask_no_more() { asked_ = 0; }
  // Its answer may be in a long frame that is on its way.
  void line_moves(Mono now) {
    if (awaits_echo()) asked_at_ = now;
  }
  bool is_echo(uint64_t timestamp) const { return awaits_echo() && timestamp == asked_; }  // KAL-06

 private:
  static constexpr DurationNs kEchoWaitMinNs = 50 * kNsPerMs;
  // So much is left to find the server that keeps the session, whatever its timeout is.
  DurationNs echo_wait_ns() const { return std::max(timeout_ns() / 3, kEchoWaitMinNs); }

  DurationNs keep_alive_ns_;
  Mono heard_;
  bool has_warned_ = false;
  Mono sent_;
  uint64_t asked_ = 0;  // timestamp that awaits its echo; 0: none
  Mono asked_at_;       // when the last one left
};

}  // namespace raftcs::client
