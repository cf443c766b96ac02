// key_queue.hpp: idempotency keys with their replies, oldest first, in as little memory as
// possible.
//
// Records are packed into blocks, which a snapshot shares. A hash table holds their offsets. It has
// many shards, so that growing one takes little time and little further memory.
#pragma once

#include <array>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/strong_id.hpp"
#include "base/time.hpp"

namespace raftcs::rsm {

// A collision would give a command another's reply, so this is the first half of a SHA-256.
using KeyHash = std::array<uint8_t, 16>;
KeyHash hash_of_key(std::string_view owner_and_key);

struct KeyRecord {
  KeyHash hash{};
  LogTime time{};
  uint64_t fingerprint = 0;
  Index index{};
  int32_t app_code = 0;
  std::string_view reply{};
};

struct KeyBlock {
  uint64_t offset = 0;  // in all bytes that were ever added
  uint64_t number = 0;  // of its first record
  LogTime time{};       // of that record
  std::shared_ptr<std::string> bytes{};
};

// The records from the offset `begin` up to `end`.
struct KeyRecords {
  std::deque<KeyBlock> blocks;
  uint64_t begin = 0, end = 0, count = 0;

  KeyRecord read(uint64_t* offset) const;  // advances to the next one
};

class KeyQueue {
 public:
  static constexpr uint64_t kIndexBytesPerKey = 16;  // a slot, in a table that is half full

  bool empty() const { return records_.count == 0; }
  uint64_t count() const { return records_.count; }
  uint64_t bytes() const { return records_.end - records_.begin + kIndexBytesPerKey * count(); }
  LogTime oldest_time() const { return oldest_time_; }
  LogTime second_block_time() const;  // never() if there is none
  // What the blocks that began at `since` or later hold, and when the first of them began.
  std::pair<uint64_t, LogTime> bytes_since(LogTime since) const;

  std::optional<KeyRecord> find(const KeyHash& hash) const;  // valid until the next change
  void push_back(const KeyRecord& record);                   // requires: its hash is new
  void pop_front();
  KeyRecords copy() const;  // for any thread

 private:
  // A slot has 24 bits of a hash and the low 40 bits of an offset. It is 0 only if it is free.
  struct Shard {
    std::vector<uint64_t> slots;
    size_t used = 0;

    size_t home_of(uint64_t slot) const;
    size_t after(size_t at) const { return at + 1 == slots.size() ? 0 : at + 1; }
    void place(uint64_t slot);
    void remove(uint64_t slot);
    void resize();
  };

  KeyRecords records_;
  uint64_t added_ = 0;
  LogTime oldest_time_;
  std::vector<Shard> shards_ = std::vector<Shard>(256);  // by the first byte of a hash
};

}  // namespace raftcs::rsm
