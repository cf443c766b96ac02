// pending.hpp: the commands of one session: those waiting to leave, those sent, and those whose
// answer the program has not taken yet.
//
// Ids are given when a command first leaves, or when the session is exported, for a token must name
// all that may still leave. For commands that fail earlier, see unsent_failures.hpp. Numbered
// commands live in a ring indexed by id, waiting ones in a queue that grows without moving them.
//
// What decides between NOT_APPLIED and UNKNOWN is `unsettled`, not the id. A session resumed from
// a token also has old ids: reserved until the caller submits the same command again (then it
// collects the original reply), in a ring of their own because the fresh ids start far behind them.
//
// The servers keep the replies from the lowest pending id on that a frame tells them. Whoever
// resumes this session may still ask for some that nobody waits for here: the `wanted` ones.
//
// What must hold
//  1 A ring's base is its lowest occupied id, or its end; unanswered() the lowest that waits for an
//    answer, or its end.
//  2 lowest() is never above an id without an answer (CMD-07, SE-07). It is at the lowest wanted
//    one, until those are in the way of new commands.
//  3 An id names one command for ever; an emptied slot is never filled again.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/check.hpp"
#include "base/time.hpp"
#include "client/unsent_failures.hpp"

namespace raftcs::client {

struct Command {
  enum class Slot : uint8_t {
    empty,
    reserved,  // named by the token, not submitted again yet
    live,      // without an answer
    answered,  // the program has not taken its event yet
  };
  Slot slot = Slot::empty;
  uint8_t unsettled = 0;  // times sent without a definite "not applied" to that sending
  bool resend = false;    // was on a wire before, or may have been: a claimed id of a token
  uint32_t epoch = 0;     // binding it was last sent in; 0: must be sent
  uint64_t order = 0;     // counts the session's commands
  uint64_t op_id = 0;
  uint64_t tag = 0;  // reserved: the digest
  Mono submitted_at, deadline;
  std::string service;
  Bytes payload;
};

// Slots for the ids [base, end), in a power-of-two vector.
class CommandRing {
 public:
  explicit CommandRing(uint64_t first = 1) : base_(first), end_(first), unanswered_(first) {}

  bool empty() const { return base_ == end_; }
  uint64_t base() const { return base_; }
  uint64_t end() const { return end_; }
  uint64_t unanswered() {
    while (unanswered_ < end_ && slots_[unanswered_ & mask_].slot != Command::Slot::live)
      ++unanswered_;
    return unanswered_;
  }

  uint64_t push(Command&& command) {
    if (end_ - base_ == slots_.size()) grow();
    slots_[end_ & mask_] = std::move(command);
    return end_++;
  }
  // The live command of this id, or null.
  Command* find(uint64_t id) {
    if (id < base_ || id >= end_) return nullptr;
    Command& c = slots_[id & mask_];
    return c.slot == Command::Slot::live ? &c : nullptr;
  }
  // Requires: base() <= id < end(). May be an empty or reserved slot.
  Command& slot(uint64_t id) { return slots_[id & mask_]; }
  const Command& slot(uint64_t id) const { return slots_[id & mask_]; }

  // Whether the command was not applied, and its event is not taken yet.
  bool has_failed(uint64_t id) const {
    return id >= base_ && slot(id).slot == Command::Slot::answered && slot(id).unsettled == 0;
  }
  // How many ids directly before this one have ended, as far as the ring still has them.
  uint64_t ended_before(uint64_t id) const {
    uint64_t first = id;
    while (first > base_ && (slot(first - 1).slot == Command::Slot::empty || has_failed(first - 1)))
      --first;
    return id - first;
  }

  // Requires: reserved.
  void claim(uint64_t id, Command&& command) {
    slots_[id & mask_] = std::move(command);
    unanswered_ = std::min(unanswered_, id);
  }
  // The event of an answered one was taken. Others are left alone.
  void forget(uint64_t id) {
    if (id < base_ || id >= end_) return;
    Command& c = slots_[id & mask_];
    if (c.slot != Command::Slot::answered) return;
    c.slot = Command::Slot::empty;
    c.payload = Bytes();
    settle();
  }
  // Requires: base() <= id < end().
  Command take(uint64_t id) {
    Command& c = slots_[id & mask_];
    Command out = std::move(c);
    c.slot = Command::Slot::empty;
    settle();
    return out;
  }
  // Requires: empty().
  void restart(uint64_t first) {
    RCS_CHECK(empty());
    base_ = end_ = unanswered_ = first;
  }

 private:
  void settle() {
    while (base_ < end_ && slots_[base_ & mask_].slot == Command::Slot::empty) ++base_;
    unanswered_ = std::max(unanswered_, base_);
    if (empty() && slots_.size() > kSlotsKept) {
      slots_ = {};
      mask_ = 0;
    }
  }
  void grow() {
    const size_t size = slots_.empty() ? 8 : slots_.size() * 2;
    std::vector<Command> larger(size);
    for (uint64_t id = base_; id < end_; ++id)
      larger[id & (size - 1)] = std::move(slots_[id & mask_]);
    slots_ = std::move(larger);
    mask_ = size - 1;
  }

  static constexpr size_t kSlotsKept = 256;  // idle sessions are many: give back the rest
  std::vector<Command> slots_;
  uint64_t mask_ = 0;
  uint64_t base_, end_;
  uint64_t unanswered_;  // no id below it is live
};

// The servers keep replies for so many ids from the lowest pending one on, and refuse what is above
// (docs/extend/protocol.md). What would be refused waits here instead: a refusal costs a turn, and
// what follows it on the wire may overtake it.
constexpr uint64_t kOpenIdsMax = 65'536;
constexpr uint64_t kSpanFactor = 16;  // ids open at once, per window: bounds reply caches (W-M3)

// Whoever resumes with the newest token finds the replies to what it names until so many more
// commands were sent: all servers keep each of them meanwhile.
constexpr uint64_t kTokenRepliesMax = 4'096;

class Pending {
 public:
  // The events of up to `untaken_max` ids may wait to be taken; 0: of any number.
  explicit Pending(uint64_t untaken_max = 0) : untaken_max_(untaken_max) {}

  std::deque<Command> queue;  // without an id yet
  CommandRing old{1};         // ids from a token
  CommandRing sent{1};        // with an id; all have left but those numbered for a token
  UnsentFailures<Command> failed;

  uint64_t base() const { return old.empty() ? sent.base() : old.base(); }
  uint64_t unanswered() {
    const uint64_t id = old.unanswered();
    return id < old.end() ? id : sent.unanswered();
  }
  uint64_t lowest() {
    const uint64_t wanted = sent.end() < named_until_ ? std::min(base(), named_) : base();
    return wanted >= let_go_ ? wanted : std::min(unanswered(), let_go_);
  }
  bool is_open(uint64_t id) { return id - lowest() < kOpenIdsMax; }
  CommandRing& ring_of(uint64_t id) { return id < old.end() && !old.empty() ? old : sent; }
  Command* find(uint64_t id) { return ring_of(id).find(id); }

  // Gives the first of the queue its id. One whose event was left behind by so many others is never
  // taken.
  uint64_t number() {
    const uint64_t id = sent.push(std::move(queue.front()));
    queue.pop_front();
    while (untaken_max_ != 0 && id - sent.base() > untaken_max_ &&
           sent.slot(sent.base()).slot == Command::Slot::answered)
      sent.take(sent.base());
    return id;
  }
  // The newest token names commands from `first` on, or none (0).
  void named(uint64_t first) {
    named_ = first == 0 ? UINT64_MAX : first;
    named_until_ = sent.end() + kTokenRepliesMax;
  }
  // Gives up the replies that only somebody who resumes would ask for. Who does so is told that it
  // is gone, and nothing runs twice.
  void let_go() { let_go_ = std::max(let_go_, unanswered()); }

  // Requires: nothing has been sent. `named`: the first id that the token names, or 0.
  void begin(uint64_t first_id, uint64_t named_first) {
    sent.restart(first_id);
    named(named_first);
  }
  // Requires: old and sent are empty. For another session.
  void begin_anew() {
    old.restart(1);
    let_go_ = 0;
    begin(1, 0);
  }
  // Needs no memory.
  void clear() {
    queue.clear();
    failed.clear();
    old = CommandRing();
    sent = CommandRing();
    begin_anew();
  }

 private:
  uint64_t untaken_max_;
  uint64_t named_ = UINT64_MAX;
  uint64_t named_until_ = 0;
  uint64_t let_go_ = 0;
};

}  // namespace raftcs::client
