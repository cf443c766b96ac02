// replies.hpp: the cached replies of one session: the memory behind exactly-once.
//
// (session, request id) -> what was answered. A ring of places for the ids floor,
// floor + 1, ...; a place is empty while its id was not applied (ids may come out of
// order and with gaps). Invariants: the floor never goes down (SE-07); nothing below it is
// kept; an id below it is never run again; an id at floor + window or above is not
// accepted, which bounds the memory.
//
// The limit in bytes. What is checked is the bytes that earlier entries left here and those that
// the entry at hand has made as of the last count; they are counted before its command number
// kUncountedMax + 1, 2 * kUncountedMax + 1, ... of this session. So an entry makes at most the
// limit and kUncountedMax replies, and a session holds one more at most, that of its lowest id.
// Every decision depends on the log only, never on how commands were grouped into plugin batches:
// what must be known by when is a place in the entry.
#pragma once

#include <algorithm>
#include <new>

#include "base/bytes.hpp"
#include "base/check.hpp"
#include "base/strong_id.hpp"
#include "rsm/ring.hpp"

namespace raftcs::rsm {

struct CachedReply {
  enum class State : uint8_t {  // stored: do not renumber
    empty = 0,
    applied = 1,
    unknown_service = 2,  // refused for ever: what was told "not applied" stays so
    running = 3,          // in the batch at hand; never stored
    waiting = 4,          // for a service apart
    name_misuse = 5,      // refused for ever, like 2: the name stood for another command ...
    too_many_names = 6,   // ... or there was no room for it
    failed = 7,           // not applied, likewise; `data` is the reason
  };
  State state = State::empty;
  int32_t app_code = 0;
  uint64_t digest = 0;  // of service and payload (SE-12)
  Index index;
  Bytes data;
};

// Commands of one session that run in an entry before their replies are counted. Each may answer
// 16 MiB (kAnswerBytesMax), whatever those before it answered; so larger is more memory, and
// smaller is smaller batches for plugins.
constexpr uint32_t kUncountedMax = 8;

// A session that holds less may continue although the caches of all sessions together are full.
constexpr uint64_t kReplyAllowanceBytes = 16 << 10;

class ReplyCache {
 public:
  RequestId floor() const { return floor_; }
  uint64_t count() const { return count_; }
  uint64_t bytes() const { return bytes_; }
  size_t window() const { return ring_.size(); }

  // An operation of the entry `now` is about this session: the first one begins its counts.
  void enter(Index now);
  // Gives up everything below `lowest`; so many bytes.
  uint64_t raise_floor(RequestId lowest);
  // nullptr: not there. Requires: id >= floor().
  CachedReply* find(RequestId id);
  // Makes the place for an id. Requires: id >= floor(), not there, within the window.
  CachedReply* reserve(RequestId id);
  // Fills a place that is still there; false when the floor passed it meanwhile.
  bool store(RequestId id, CachedReply&& reply);

  // Makes the place of a command that is put into a batch, and stores what it answered. Gives the
  // bytes that are cached more.
  void begin(RequestId id);
  uint64_t end(RequestId id, CachedReply&& reply);
  // The same for one that was applied in the entry at hand. Its data is shared only if it is kept.
  uint64_t end_applied(RequestId id, int32_t app_code, uint64_t digest, const Bytes& data);
  uint32_t running() const { return running_; }
  // The answer to an earlier entry's command, likewise. Requires: enter().
  uint64_t settle(RequestId id, CachedReply&& reply);

  // Requires, to count: running() == 0.
  bool count_is_due() const { return uncounted_ >= kUncountedMax; }
  void count();
  // The lowest id is not refused for what earlier entries left: nothing of it is freed before that
  // id has run. For what this entry made it is: then it comes again and runs in another.
  bool has_room(RequestId id, uint64_t bytes_max) const;

  // For snapshots.
  template <class F>
  void for_each(F&& f) const {
    for (size_t i = 0; i < ring_.size(); ++i)
      if (ring_[i].state != CachedReply::State::empty) f(floor_ + i, ring_[i]);
  }
  void set_floor(RequestId floor) { floor_ = floor; }

 private:
  RequestId floor_{1};
  Ring<CachedReply> ring_;
  uint64_t count_ = 0;
  uint64_t bytes_ = 0;
  // Of the entry at hand.
  Index entry_;
  uint64_t old_bytes_ = 0;  // cached by earlier ones
  uint64_t made_ = 0;       // by its own commands, also what was given up since
  uint64_t counted_ = 0;    // of made_
  uint32_t uncounted_ = 0;  // commands since then
  uint32_t running_ = 0;    // in the batch at hand
};

// What each command does is here, so that it takes no calls.

inline void ReplyCache::enter(Index now) {
  if (entry_ == now) return;
  entry_ = now;
  old_bytes_ = bytes_;
  made_ = counted_ = 0;
  uncounted_ = 0;
}

inline uint64_t ReplyCache::raise_floor(RequestId lowest) {
  if (lowest <= floor_) return 0;
  uint64_t freed = 0;
  for (uint64_t n = std::min<uint64_t>(lowest - floor_, ring_.size()); n > 0; --n) {
    const CachedReply& gone = ring_.front();
    if (gone.state != CachedReply::State::empty) --count_;
    if (!gone.data.empty()) {
      freed += gone.data.size();
      if (gone.index < entry_) old_bytes_ -= gone.data.size();
    }
    ring_.pop_front();
  }
  floor_ = lowest;
  bytes_ -= freed;
  return freed;
}

inline CachedReply* ReplyCache::find(RequestId id) {
  const uint64_t at = id - floor_;
  if (at >= ring_.size() || ring_[at].state == CachedReply::State::empty) return nullptr;
  return &ring_[at];
}

inline CachedReply* ReplyCache::reserve(RequestId id) {
  RCS_CHECK(id >= floor_);
  const uint64_t at = id - floor_;
  ring_.extend_to(at + 1);
  ++count_;
  return &ring_[at];
}

inline bool ReplyCache::store(RequestId id, CachedReply&& reply) {
  if (id < floor_) return false;
  bytes_ += reply.data.size();
  ring_[id - floor_] = std::move(reply);
  return true;
}

inline void ReplyCache::begin(RequestId id) {
  reserve(id)->state = CachedReply::State::running;
  ++uncounted_;
  ++running_;
}

inline uint64_t ReplyCache::end(RequestId id, CachedReply&& reply) {
  const uint64_t bytes = reply.data.size();
  --running_;
  made_ += bytes;
  return store(id, std::move(reply)) ? bytes : 0;
}

inline uint64_t ReplyCache::end_applied(RequestId id, int32_t app_code, uint64_t digest,
                                        const Bytes& data) {
  --running_;
  made_ += data.size();
  if (id < floor_) return 0;
  bytes_ += data.size();
  // The place holds nothing to release.
  new (&ring_[id - floor_])
      CachedReply{CachedReply::State::applied, app_code, digest, entry_, data};
  return data.size();
}

inline bool ReplyCache::has_room(RequestId id, uint64_t bytes_max) const {
  if (counted_ >= bytes_max) return false;
  return id == floor_ || old_bytes_ + counted_ < bytes_max;
}

}  // namespace raftcs::rsm
