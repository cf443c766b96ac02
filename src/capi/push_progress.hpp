// push_progress.hpp: how far a program has come with its pushes, and what that acknowledges.
//
// A push leaves the queue, is given to the program, and is finished when the program wants another.
// Only a finished push is acknowledged, so a reader that crashes gets its push again. Ids restart
// in each session, so all positions belong to the newest session that had a push dequeued.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "client/runtime.hpp"

namespace raftcs::capi {

enum class PushAcks : uint8_t {
  kManual,
  kWhenFinished,
  // For queue workers. The queue counts an attempt only if its push was acknowledged, so a job that
  // crashes its worker would otherwise never become a dead letter.
  kWhenGiven,
};

class PushProgress {
 public:
  explicit PushProgress(PushAcks acks) : acks_(acks) {}

  // Threads that share a queue may report in any order.
  void dequeue(client::PushPosition push) {
    if (push.life < life_) return;
    if (push.life > life_) dequeued_ = asked_past_ = given_ = finished_ = acked_ = PushId();
    life_ = push.life;
    dequeued_ = std::max(dequeued_, push.id);
  }
  // The program has all that has left the queue, and may still work on any push of this batch.
  void give_dequeued() { given_ = dequeued_; }
  // The program has the pushes up to `id`, so it has finished those that it had before. If the
  // queue's reader has already moved on, then it passed them to another thread, which is done.
  void give(client::PushPosition push) {
    if (push.life != life_ || push.id <= given_) return;
    finished_ = std::exchange(given_, std::min(push.id, dequeued_));
    finished_ = std::max(finished_, std::min(given_, asked_past_));
  }
  // The reader of the queue asks for more events.
  void ask() {
    asked_past_ = dequeued_;
    finish();
  }
  void finish() { finished_ = given_; }
  // A program that closes may still drain its queue, and does not process what it finds there.
  void close() { acks_ = PushAcks::kManual; }

  // Returns the acknowledgement to send, once.
  std::optional<client::PushPosition> take_due() {
    const PushId due = acks_ == PushAcks::kWhenGiven ? given_ : finished_;
    if (acks_ == PushAcks::kManual || due <= acked_) return std::nullopt;
    acked_ = due;
    return client::PushPosition{life_, due};
  }
  // `id` in the current session, but no further than what has left the queue.
  client::PushPosition at_most(PushId id) const { return {life_, std::min(id, dequeued_)}; }
  // What a token counts in addition to the acknowledged pushes.
  client::PushPosition exported() const {
    return {life_, acks_ == PushAcks::kManual ? PushId() : given_};
  }

 private:
  PushAcks acks_;
  uint32_t life_ = 0;
  PushId dequeued_;
  PushId asked_past_;
  PushId given_;
  PushId finished_;
  PushId acked_;
};

}  // namespace raftcs::capi
