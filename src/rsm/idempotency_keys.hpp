// idempotency_keys.hpp: idempotency keys (names), each with the reply to its first command.
//
// (service, owner, name) -> reply, kept for a period of cluster time that the command sets. Reusing
// the key returns that reply. Records are ordered by age and evicted oldest first.
//
// Blocks of records are shared with snapshots, so a concurrent snapshot needs no full copy.
//
// From kLevelKeyStore on, a key is here only until its command has a reply. It then moves to the
// KeyStore, and a key that stays unused leaves nothing behind.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/bytes.hpp"
#include "base/time.hpp"
#include "rsm/decoupled_state.hpp"
#include "rsm/key_store.hpp"

namespace raftcs::rsm {

struct NamedReply {
  enum class State : uint8_t {  // stored: do not renumber
    gone = 0,                   // the command was rejected, so the key is free again
    answered = 1,
    running = 2,  // in the current batch; never stored
    waiting = 3,  // waits for a decoupled service's reply
  };
  State state = State::gone;
  int32_t app_code = 0;
  uint64_t same = 0;  // fingerprint that a command reusing the key must match
  LogTime until;      // the key may expire from then on; if it is open, its retention after time 0
  Index index;        // the entry that ran the command
  std::shared_ptr<const std::string> key;
  Bytes data;
};

constexpr size_t kNamesBlock = 1024;
using NamesBlock = std::vector<NamedReply>;

// The records numbered [first, next). The first block's slots before `first` must be ignored.
struct NamesView {
  uint64_t first = 1, next = 1;
  std::vector<std::shared_ptr<const NamesBlock>> blocks;
  std::map<uint64_t, std::vector<Apart::Command>> others;
  std::map<uint64_t, NamedReply> open{};
  KeyStoreView stored{};

  const NamedReply& at(uint64_t num) const {
    return (*blocks[num / kNamesBlock - first / kNamesBlock])[num % kNamesBlock];
  }
};

class Names {
 public:
  KeyStore store;
  // Moves the answered keys there, except those of dropped services.
  void use_store(const std::function<bool(ServiceNum)>& exists);

  bool empty() const { return count() == 0; }
  uint64_t count() const { return next_ - first_ + open_.size() + store.count(); }
  uint64_t bytes() const { return bytes_ + store.bytes(); }
  uint64_t used_percent(uint64_t count_max, uint64_t bytes_max) const;

  // Returns the key's record number, or 0 if the key is unknown.
  uint64_t find(std::string_view key) const;
  const NamedReply& at(uint64_t num) const;  // Requires: find() returned `num`

  // Adds a record in state `running`, and returns its number.
  uint64_t begin(std::string&& key, uint64_t same, LogTime until);
  void answer(uint64_t num, int32_t app_code, Index index, const Bytes& data);
  void forget(uint64_t num);
  // Marks the command as queued for a decoupled service. Duplicates wait for the same reply.
  void wait(uint64_t num, Index index);
  void add_other(uint64_t num, const Apart::Command& other) { others_[num].push_back(other); }
  const std::vector<Apart::Command>& others(uint64_t num) const;
  std::vector<Apart::Command> take_others(uint64_t num);

  void expire(LogTime now) {
    now_ = now;
    store.expire(now);
    if (first_ != next_) expire_blocks(now);
  }
  void keep_no_longer_than(LogTime until);
  // True if neither expire() nor adding so many keys visits more than a block of records.
  bool can_advance_quickly(LogTime now, uint64_t added) const;

  NamesView view() const;
  // To restore a snapshot, set the first record's number, then add the records in order.
  void set_first(uint64_t num);
  void restore(NamedReply&& named);
  void add_open(uint64_t num, NamedReply&& named);  // requires use_store()
  bool is_open(uint64_t num) const { return open_.contains(num); }

 private:
  struct Block {
    std::shared_ptr<NamesBlock> names;
    uint64_t views = 0;  // views_ at creation; if still equal, no view shares it
  };
  NamedReply& change(uint64_t num);
  NamesBlock& to_change(Block& block);
  void add(NamedReply&& named);
  void expire_blocks(LogTime now);

  bool uses_store_ = false;  // then there are no blocks, and first_ equals next_
  std::map<uint64_t, NamedReply> open_;
  LogTime now_;

  uint64_t first_ = 1, next_ = 1;  // the records are numbered [first_, next_)
  uint64_t bytes_ = 0;
  std::deque<Block> blocks_;
  mutable uint64_t views_ = 0;                             // number of views taken
  std::unordered_map<std::string_view, uint64_t> by_key_;  // views into NamedReply::key
  std::map<uint64_t, std::vector<Apart::Command>> others_;
};

}  // namespace raftcs::rsm
