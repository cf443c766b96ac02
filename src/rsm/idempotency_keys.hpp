// idempotency_keys.hpp: idempotency keys (names), each with the reply to its first command.
//
// (service, owner, name) -> reply, kept for a period of cluster time that the command sets. Reusing
// the key returns that reply. Records are ordered by age and evicted oldest first.
//
// Blocks of records are shared with snapshots, so a concurrent snapshot needs no full copy.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/bytes.hpp"
#include "base/time.hpp"
#include "rsm/decoupled_state.hpp"

namespace raftcs::rsm {

struct NamedReply {
  enum class State : uint8_t {  // stored: do not renumber
    gone = 0,                   // refused: the name may come again
    answered = 1,
    running = 2,  // in the batch at hand; never stored
    waiting = 3,  // for a service apart
  };
  State state = State::gone;
  int32_t app_code = 0;
  uint64_t same = 0;  // what must be equal when the name comes again
  LogTime until;      // given up then, or later
  Index index;        // of the entry that ran it
  std::shared_ptr<const std::string> key;
  Bytes data;
};

constexpr size_t kNamesBlock = 1024;
using NamesBlock = std::vector<NamedReply>;

// Names by number, from `first` on. Those with places before it in their block are not there.
struct NamesView {
  uint64_t first = 1, next = 1;
  std::vector<std::shared_ptr<const NamesBlock>> blocks;
  std::map<uint64_t, std::vector<Apart::Command>> others;
};

class Names {
 public:
  bool empty() const { return first_ == next_; }
  uint64_t count() const { return next_ - first_; }
  uint64_t bytes() const { return bytes_; }

  // 0: it is not known.
  uint64_t find(std::string_view key) const;
  const NamedReply& at(uint64_t num) const;  // Requires: find() gave it

  // A new one, which runs. Gives its number.
  uint64_t begin(std::string&& key, uint64_t same, LogTime until);
  void answer(uint64_t num, int32_t app_code, Index index, const Bytes& data);
  void forget(uint64_t num);
  // Given to a service apart: others that come meanwhile wait for the same answer.
  void wait(uint64_t num, Index index);
  void add_other(uint64_t num, const Apart::Command& other) { others_[num].push_back(other); }
  const std::vector<Apart::Command>& others(uint64_t num) const;
  std::vector<Apart::Command> take_others(uint64_t num);

  void expire(LogTime now);

  NamesView view() const;
  // From a snapshot: in order, the first one with its number.
  void set_first(uint64_t num);
  void restore(NamedReply&& named);

 private:
  struct Block {
    std::shared_ptr<NamesBlock> names;
    uint64_t views = 0;  // taken before it was made: no later one has it
  };
  NamedReply& change(uint64_t num);
  NamesBlock& to_change(Block& block);
  void add(NamedReply&& named);

  uint64_t first_ = 1, next_ = 1;  // numbers
  uint64_t bytes_ = 0;
  std::deque<Block> blocks_;
  mutable uint64_t views_ = 0;                             // taken
  std::unordered_map<std::string_view, uint64_t> by_key_;  // views into NamedReply::key
  std::map<uint64_t, std::vector<Apart::Command>> others_;
};

}  // namespace raftcs::rsm
