// send_batching.hpp: how many calls the client's thread waits for before it sends any.
//
// Callers that get their replies together usually send their next commands at once. The first of
// these would get a separate frame, and each frame wakes two of the leader's threads. The leader
// waits for the other commands anyway (decision 0055), so they wait here and share a frame. If they
// do not all arrive in time, batching pauses for a while.
//
// Queries are counted separately. They wait only while the thread that started them has further
// events to handle, and then share a wake-up, a frame and a read round.
//
// Invariant: no call waits longer than kReturnNs.
#pragma once

#include <algorithm>
#include <cstddef>

#include "base/time.hpp"

namespace raftcs::client {

class Returns {
 public:
  // Records that `calls` calls got their replies in one event-loop iteration.
  void answered(size_t calls, Mono now) {
    if (calls < kReturnsMin || calls > kReturnsMax || expected_ > 0) return;
    if (pause_ > 0) {
      --pause_;
      return;
    }
    expected_ = calls;
    until_ = now + kReturnNs;
  }
  // Records that the thread took `calls` calls, whatever caused the iteration.
  void taken(size_t calls, Mono now) {
    expected_ -= std::min(expected_, calls);
    if (expected_ == 0 || now < until_) return;
    expected_ = 0;
    pause_ = kPausedIterations;
  }
  // Ends the wait, because a call of another kind has arrived.
  void hurry() { expected_ = 0; }

  bool are_enough(size_t calls) const { return calls > 0 && calls >= expected_; }
  Mono due() const { return expected_ > 0 ? until_ : Mono::never(); }  // when the wait times out

 private:
  static constexpr size_t kReturnsMin = 8;
  static constexpr size_t kReturnsMax = 256;  // for more, waiting costs more than the frames
  static constexpr DurationNs kReturnNs = kNsPerMs;
  static constexpr size_t kPausedIterations = 32;

  size_t expected_ = 0;
  size_t pause_ = 0;  // iterations with replies that remain before batching resumes
  Mono until_;
};

}  // namespace raftcs::client
