// changes.cpp: see changes.hpp.
#include "tables/rows/changes.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "rsm/hash.hpp"

namespace raftcs::tables {
namespace {

// An empty ring keeps no more than this, so one large transaction does not hold memory for good.
constexpr size_t kSlotsKept = 4096, kSlotBytesKept = 512;

void release_if_large(Changes::Change* change) {
  for (std::string* text : {&change->key, &change->value})
    if (text->capacity() > kSlotBytesKept) std::string().swap(*text);
}

}  // namespace

Changes::Position Changes::newest(std::string_view key) const {
  const uint64_t hash = rsm::hash64(0, key.data(), key.size());
  for (Position position = buckets_[bucket(hash)]; position >= begin_;
       position = at(position).older)
    if (at(position).hash == hash && at(position).key == key) return position;
  return 0;
}

const Changes::ByKey& Changes::by_key() const {
  for (; indexed_end_ < end_; ++indexed_end_) by_key_[at(indexed_end_).key] = indexed_end_;
  return by_key_;
}

// The arguments may point into the ring, so it grows afterwards.
void Changes::push_back(std::string_view key, std::string_view value, bool is_deletion,
                        uint64_t number) {
  Change& change = at(end_);
  change.key = key;
  change.value = value;
  change.is_deletion = is_deletion;
  change.number = number;
  change.hash = rsm::hash64(0, key.data(), key.size());
  if (end_ + 1 - begin_ == ring_.size()) resize(2 * ring_.size());
  at(end_).older = std::exchange(buckets_[bucket(at(end_).hash)], end_);
  ++end_;
}

void Changes::pop_back() {
  RCS_CHECK(begin_ < end_);
  Change& change = at(--end_);
  buckets_[bucket(change.hash)] = change.older;
  if (indexed_end_ > end_) {
    indexed_end_ = end_;
    if (const Position older = newest(change.key))
      by_key_[change.key] = older;
    else
      by_key_.erase(change.key);
  }
  release_if_large(&change);
}

void Changes::pop_front() {
  RCS_CHECK(begin_ < end_);
  Change& change = at(begin_);
  if (begin_ < indexed_end_)
    if (const auto indexed = by_key_.find(change.key); indexed->second == begin_)
      by_key_.erase(indexed);
  release_if_large(&change);
  indexed_end_ = std::max(indexed_end_, ++begin_);
}

void Changes::clear() {
  by_key_.clear();
  indexed_end_ = begin_;
  while (begin_ < end_) pop_front();
  if (ring_.size() > kSlotsKept) resize(kSlotsKept);
}

// Also moves the slot after the last change, which push_back() is filling. A lack of memory
// changes nothing.
void Changes::resize(size_t slots) {
  std::vector<Change> ring(slots);
  buckets_ = std::vector<Position>(2 * slots);
  for (Position position = begin_; position <= end_; ++position) {
    Change& change = ring[position & (slots - 1)] = std::move(at(position));
    if (position < end_) change.older = std::exchange(buckets_[bucket(change.hash)], position);
  }
  ring_ = std::move(ring);
}

}  // namespace raftcs::tables
