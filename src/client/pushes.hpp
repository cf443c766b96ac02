// pushes.hpp: delivery and acknowledgement of a session's server-initiated requests.
//
// They are delivered in sequence from 1. A duplicate is acknowledged again; one after a gap is
// ignored, because the server resends it (SRQ-04, SRQ-05, X10). Acknowledgements are cumulative,
// one per flush (SRQ-07), and the last is repeated at every continue. In manual mode they follow
// the program's, and at most unacked_pushes_max are delivered ahead of it (W-C8).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "client/engine.hpp"

namespace raftcs::client {

class Pushes {
 public:
  explicit Pushes(const SessionOptions& options)
      : is_manual_(options.manual_ack), unacked_max_(options.unacked_pushes_max) {}

  void begin(uint64_t received) {
    received_ = acked_ = taken_ = received;
    is_due_ = false;
  }
  // Returns true if `id` is the next push. A duplicate is acknowledged again, and a push that
  // exceeds the window is dropped.
  bool take(uint64_t id) {
    if (id <= received_) is_due_ = acked_ > 0;
    if (id != received_ + 1) return false;
    if (is_manual_ && !has_room()) {
      was_dropped_ = true;
      return false;
    }
    received_ = id;
    if (!is_manual_) acknowledge(id);
    return true;
  }
  // Skips pushes that another holder of the session has acknowledged, and that will not be resent.
  void skip_to(uint64_t last) { received_ = acked_ = last; }
  // Returns false if these pushes were already acknowledged.
  bool acknowledge(uint64_t up_to) {
    up_to = std::min(up_to, received_);
    if (up_to <= acked_) return false;
    acked_ = up_to;
    is_due_ = true;
    return true;
  }

  // Tokens count these pushes, although they may not be acknowledged yet.
  void count_as_taken(uint64_t up_to) { taken_ = std::min(up_to, received_); }

  void bound() { was_dropped_ = false; }
  // Repeats the acknowledgement: the previous server may not have received or logged it.
  void say_again() { is_due_ = is_due_ || acked_ > 0; }
  bool is_due() const { return is_due_; }
  std::optional<PushId> take_due() {
    if (!std::exchange(is_due_, false)) return std::nullopt;
    return PushId(acked_);
  }

  uint64_t received() const { return received_; }
  // In manual mode, pushes that are neither acknowledged nor taken are requested again (W-C8).
  uint64_t to_resume_from() const { return is_manual_ ? std::max(acked_, taken_) : received_; }
  // A server sends each push once per binding. So to get dropped pushes, the session rebinds to the
  // same server when there is room again, and sooner if half of the window is free.
  bool wants_dropped() const { return was_dropped_ && has_room(); }
  bool is_half_free() const { return unacked() <= unacked_max_ / 2; }

 private:
  uint64_t unacked() const { return received_ - acked_; }
  bool has_room() const { return unacked() < unacked_max_; }

  bool is_manual_;
  uint64_t unacked_max_;
  uint64_t received_ = 0;
  uint64_t acked_ = 0;
  uint64_t taken_ = 0;
  bool is_due_ = false;       // an acknowledgement is to be sent
  bool was_dropped_ = false;  // the window was full at some time during this binding
};

}  // namespace raftcs::client
