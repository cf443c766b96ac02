// push_progress.hpp: how far a program has come with its pushes, and what that acknowledges.
//
// A push leaves the queue, is given to the program, and is finished when the program wants another.
// Its reader holds it meanwhile, so that another reader's request finishes neither it nor a later
// push. Only a finished push is acknowledged, so a reader that crashes gets its push again. Ids
// restart in each session, so all positions belong to the newest session that had a push dequeued.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <thread>
#include <vector>

#include "client/runtime.hpp"
#include "server/core/bounds.hpp"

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
  void dequeue(client::PushPosition push, size_t size_bytes) {
    if (push.life < life_) return;
    if (push.life > life_)
      dequeued_ = asked_past_ = given_ = requested_ = finished_ = acked_ = PushId();
    life_ = push.life;
    dequeued_ = std::max(dequeued_, push.id);
    largest_bytes_ = std::max(largest_bytes_, size_bytes);
    std::erase_if(holds_, [&](const Hold& hold) { return hold.push.life < life_; });
  }
  void hold(client::PushPosition push) {
    if (acks_ == PushAcks::kWhenFinished) holds_.push_back({push, std::nullopt});
  }
  // The reader may be leaving because it failed, so this push waits for the next request. If the
  // server may have paused, none would come: the other readers are already waiting.
  void release(client::PushPosition push) {
    std::erase_if(holds_, [&](const Hold& hold) { return hold.is_of(push); });
    const server::Bounds bounds;
    const uint64_t count = dequeued_.value - acked_.value;
    if (count >= bounds.push_window || count * largest_bytes_ >= bounds.push_window_bytes)
      finish_through(requested_);
  }
  // The program has this push and all earlier ones.
  void give(client::PushPosition push) {
    if (push.life == life_) given_ = std::max(given_, push.id);
  }
  // The thread holds the push until it asks the queue again.
  void give_to(client::PushPosition push, std::thread::id reader) {
    give(push);
    for (Hold& hold : holds_)
      if (hold.is_of(push)) hold.reader = reader;
  }
  // A pump gives the pushes of a batch one by one, and has finished those that it has destroyed.
  // If it has already asked for more, then it passed this one to another thread, which is done.
  void finish_before(client::PushPosition push) {
    if (push.life != life_) return;
    finish_through(std::max(PushId(push.id.value - 1), std::min(given_, asked_past_)));
  }
  // The thread asks the queue for more events.
  void ask(std::thread::id reader) {
    std::erase_if(holds_, [&](const Hold& hold) { return hold.reader == reader; });
    asked_past_ = dequeued_;
    finish();
  }
  void finish() { finish_through(given_); }
  bool awaits_request() const { return acks_ == PushAcks::kWhenFinished && finished_ < dequeued_; }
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
  struct Hold {
    client::PushPosition push;
    std::optional<std::thread::id> reader;  // A binding tells its readers apart itself.
    bool is_of(client::PushPosition other) const {
      return push.life == other.life && push.id == other.id;
    }
  };

  void finish_through(PushId id) {
    requested_ = std::max(requested_, id);
    for (const Hold& hold : holds_)
      if (hold.push.life == life_) id = std::min(id, PushId(hold.push.id.value - 1));
    finished_ = std::max(finished_, id);
  }

  PushAcks acks_;
  std::vector<Hold> holds_;  // The server's window bounds them.
  size_t largest_bytes_ = 0;
  uint32_t life_ = 0;
  PushId dequeued_;
  PushId asked_past_;
  PushId given_;
  PushId requested_;  // It would be finished if nothing were held.
  PushId finished_;
  PushId acked_;
};

}  // namespace raftcs::capi
