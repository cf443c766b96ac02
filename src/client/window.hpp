// window.hpp: how many commands a session has in flight.
//
// A refused command costs the cluster almost as much as an applied one. So a session halves its
// window after a BUSY reply, and widens it again as answers arrive (as TCP does, RFC 5681).
//
// Until its first refusal a session sends all that it may, so a burst takes one round trip. But if
// a thousand sessions did so at once, the leader would do nothing but refuse for a second. So on a
// crowded link a session starts slowly: with a few commands, and one more for each answer. That
// grows only while it is used (RFC 7661), else old sessions would burst as before.
//
// A refusal is forgotten when the window has become twice as wide as the session needs it.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::client {

class Window {
 public:
  explicit Window(uint32_t most) : most_(most) {}

  bool is_refused() const { return is_refused_; }
  uint64_t most() const { return most_; }
  // `others` is the number of replies that the link's other users await.
  uint32_t allowed(uint32_t others) const {
    return is_refused_ || others >= kCrowdedFrom ? allowed_ : UINT32_MAX;
  }

  // Call after a flush. `is_full`: only allowed() kept more commands from being sent.
  void flushed(uint32_t inflight, bool is_full, Mono now) {
    used_ = std::max(used_, inflight);
    widen_at_ = is_full && !is_refused_ ? std::min(widen_at_, now + kWidenAfterNs) : Mono::never();
  }
  void answered() {
    widen_at_ = Mono::never();
    if (is_refused_ && ++answers_ < allowed_) return;
    answers_ = 0;
    if (allowed_ / 2 >= used_)
      is_refused_ = false;
    else if (allowed_ < most_)
      ++allowed_;
  }
  // Halves the window. `inflight` excludes the rejected command.
  void narrow(uint32_t inflight) {
    const uint32_t sent = is_refused_ ? std::min(allowed_, inflight + 1) : inflight + 1;
    allowed_ = std::max(kAllowedMin, sent / 2);
    is_refused_ = true;
    used_ = allowed_;
    answers_ = 0;
    widen_at_ = Mono::never();
  }

  // Commands for a stalled service must not block those for others, so slow start also advances
  // without replies.
  Mono widen_at() const { return widen_at_; }
  void widen() {
    allowed_ += std::min(allowed_, most_);
    widen_at_ = Mono::never();
  }

 private:
  static constexpr uint32_t kAllowedMin = 4;  // the floor after any number of BUSY replies
  static constexpr uint32_t kAllowedAtFirst = 16;
  // For small commands, a quarter of the initial budget.
  static constexpr uint32_t kCrowdedFrom = 4'096;
  static constexpr DurationNs kWidenAfterNs = kNsPerSecond;

  uint32_t most_;
  uint32_t allowed_ = kAllowedAtFirst;
  uint32_t used_ = 0;     // the most in flight since the last refusal
  uint32_t answers_ = 0;  // replies counted towards the next increase
  bool is_refused_ = false;
  Mono widen_at_ = Mono::never();
};

}  // namespace raftcs::client
