// changes.hpp: the writes that a worker has produced and the log has not applied yet, oldest first.
//
// Changes enter at one end and leave at either, so they are kept in a ring whose slots keep their
// memory. Each hash bucket is a chain from its newest change to older ones, and ends at the first
// position that has left the ring. Only scans need the keys in order, so they build that index.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace raftcs::tables {

class Changes {
 public:
  using Position = uint64_t;                                   // rises with each change; 0: none
  using ByKey = std::map<std::string, Position, std::less<>>;  // the newest change of each key

  struct Change {
    std::string key, value;
    bool is_deletion = false;
    uint64_t number = 0;  // of the transaction that made it
    uint64_t hash = 0;    // of the key
    Position older = 0;   // the next one in its bucket
  };

  Position begin() const { return begin_; }
  Position end() const { return end_; }
  // A reference is valid until the next push_back() or clear().
  Change& at(Position position) { return ring_[position & (ring_.size() - 1)]; }
  const Change& at(Position position) const { return ring_[position & (ring_.size() - 1)]; }
  Position newest(std::string_view key) const;
  const ByKey& by_key() const;

  void push_back(std::string_view key, std::string_view value, bool is_deletion, uint64_t number);
  void pop_back();
  void pop_front();
  void clear();

 private:
  static constexpr size_t kSlotsMin = 64;
  size_t bucket(uint64_t hash) const { return hash & (buckets_.size() - 1); }
  void resize(size_t slots);

  std::vector<Change> ring_{kSlotsMin};  // a power of two, and never full
  std::vector<Position> buckets_ = std::vector<Position>(2 * kSlotsMin);
  Position begin_ = 1, end_ = 1;
  mutable ByKey by_key_;
  mutable Position indexed_end_ = 1;  // `by_key_` covers the changes before this one
};

}  // namespace raftcs::tables
