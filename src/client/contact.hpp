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

  uint64_t timeout_ms;  // the session timeout in effect
  DurationNs timeout_ns() const {
    return static_cast<DurationNs>(std::min<uint64_t>(timeout_ms, UINT32_MAX)) * kNsPerMs;
  }
  DurationNs interval_ns() const {
    return keep_alive_ns_ > 0 ? keep_alive_ns_ : std::max(timeout_ns() / 3, kNsPerMs);
  }

  // The cluster has confirmed that the session is alive.
  void heard(Mono now) {
    heard_ = now;
    has_warned_ = false;
  }
  // When most of the session timeout has passed since heard() (KAL-08). It is reported once.
  Mono risky_at() const { return has_warned_ ? Mono::never() : heard_ + timeout_ns() / 100 * 85; }
  void warn() { has_warned_ = true; }
  bool has_warned() const { return has_warned_; }

  // Something was sent on the session's channel.
  void sent(Mono now) { sent_ = now; }
  // When the next keep-alive or its echo is due. `answered` is Commands::answered_at().
  Mono keep_alive_at(Mono answered) const {
    if (awaits_echo()) return asked_at_ + echo_wait_ns();
    const Mono silent =
        answered == Mono::never() ? answered : std::max(answered, asked_at_) + interval_ns();
    return std::min(sent_ + interval_ns(), silent);
  }
  // Records that a keep-alive is being sent, and returns its timestamp.
  uint64_t ask(Mono now) {
    asked_ = now.ns > 0 ? static_cast<uint64_t>(now.ns) : 1;
    sent_ = asked_at_ = now;
    return asked_;
  }
  bool awaits_echo() const { return asked_ != 0; }
  void ask_no_more() { asked_ = 0; }
  // Bytes are arriving, so the echo may be delayed by a long frame.
  void line_moves(Mono now) {
    if (awaits_echo()) asked_at_ = now;
  }
  bool is_echo(uint64_t timestamp) const { return awaits_echo() && timestamp == asked_; }  // KAL-06

 private:
  static constexpr DurationNs kEchoWaitMinNs = 50 * kNsPerMs;
  // A fraction of the session timeout, which leaves time to find the session's new server.
  DurationNs echo_wait_ns() const { return std::max(timeout_ns() / 3, kEchoWaitMinNs); }

  DurationNs keep_alive_ns_;
  Mono heard_;
  bool has_warned_ = false;
  Mono sent_;
  uint64_t asked_ = 0;  // timestamp that awaits its echo; 0: none
  Mono asked_at_;       // when the last keep-alive was sent
};

}  // namespace raftcs::client
