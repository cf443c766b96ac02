// history.cpp: see history.hpp.
#include "history.hpp"

#include <memory>

#include "../common/hash.hpp"

namespace kv {

namespace {

// The retained size: keys, values, and kChangeBytes of overhead per change. The largest change
// fits.
constexpr size_t kRememberedBytesMax = 16u << 20;
constexpr size_t kChangeBytes = 128;

// Discarded changes of a shared block stay in memory until the whole block is discarded.
constexpr size_t kBlockChangesMax = 256;
constexpr size_t kBlockBytesMax = 1u << 20;

enum Kind : uint64_t { kDeleted = 0, kReplaced = 1, kPresent = 2 };

size_t size_of(const Change& change) {
  return kChangeBytes + change.key.size() + (change.value ? change.value->bytes.size() : 0);
}

uint64_t hash(const Change& change) {
  uint64_t h = 0x8f14e45fceea167aull ^ change.place.first;
  h = (h ^ change.place.second) * 0x9E3779B97F4A7C15ull;
  h = change.value ? (h ^ change.value->hash) * 0xc2b2ae3d27d4eb4full
                   : plugins::add_to_hash(h, change.key);
  return h ^ (h >> 29);
}

bool is_present(const Values& values, const Change& change) {
  const ValuePtr* now = values.find(change.key);
  return now != nullptr &&
         (now->get() == change.value.get() ||
          ((*now)->version == change.value->version && (*now)->hash == change.value->hash &&
           (*now)->bytes == change.value->bytes));
}

}  // namespace

void History::add(std::string_view key, const ValuePtr& value, uint64_t version) {
  const uint64_t number = last_.first == version ? last_.second + 1 : 0;
  append({version, number}, key, value);
  while (bytes_ > kRememberedBytesMax) forget_oldest();
}

void History::append(Place place, std::string_view key, const ValuePtr& value) {
  if (blocks_.size() == shared_blocks_ || blocks_.back()->size() == kBlockChangesMax ||
      bytes_in_last_ > kBlockBytesMax) {
    blocks_.push_back(std::make_shared<Block>());
    blocks_.back()->reserve(kBlockChangesMax);
    bytes_in_last_ = 0;
  }
  const Change& change = blocks_.back()->emplace_back(place, key, value);
  const size_t size = size_of(change);
  bytes_ += size;
  bytes_in_last_ += size;
  digest_ ^= hash(change);
  last_ = place;
  ++count_;
}

void History::forget_oldest() {
  Block& first = *blocks_.front();
  Change& oldest = first[static_cast<size_t>(forgotten_in_first_)];
  bytes_ -= size_of(oldest);
  digest_ ^= hash(oldest);
  last_forgotten_ = oldest.place;
  --count_;
  if (shared_blocks_ == 0) oldest.value = {};  // now that it is in the processor's cache
  const auto next = static_cast<size_t>(++forgotten_in_first_);
  // The next commands discard these values, which are the least likely to be cached.
  if (next + 2 < first.size()) __builtin_prefetch(first[next + 2].value.get());
  if (next < first.size()) return;
  blocks_.pop_front();
  if (shared_blocks_ > 0) --shared_blocks_;
  forgotten_in_first_ = 0;
}

void History::write(const Values& values, raftcs_sm::Writer& out) const {
  out.u64(last_forgotten_.first);
  out.u64(last_forgotten_.second);
  out.u64(count_);
  each_from({}, [&](const Change& change) {
    out.u64(change.place.first);
    out.u64(change.place.second);
    out.bytes(change.key);
    const Kind kind = !change.value ? kDeleted : is_present(values, change) ? kPresent : kReplaced;
    out.u64(kind);
    if (kind != kReplaced) return true;
    out.u64(change.value->version);
    out.u64(change.value->hash);
    out.bytes(change.value->bytes);
    return true;
  });
}

void History::read(const Store& store, raftcs_sm::Reader& in) {
  last_forgotten_.first = in.u64();
  last_forgotten_.second = in.u64();
  last_ = last_forgotten_;
  for (uint64_t n = in.u64(); n > 0; --n) {
    const uint64_t version = in.u64();
    const Place place{version, in.u64()};
    Change change{place, in.bytes(), {}};
    const uint64_t kind = in.u64();
    if (kind == kPresent) change.value = store.share(change.key);
    if (kind == kReplaced) {
      const uint64_t version_of_value = in.u64();
      const uint64_t hash = in.u64();
      change.value = ValueMaker().make(version_of_value, {}, in.bytes(), {},
                                       [hash](std::string_view) { return hash; });
    }
    if (place <= last_ || kind > kPresent || (kind == kPresent && !change.value))
      throw raftcs_sm::Error(RAFTCS_ERR_CORRUPT, "the changes that are remembered make no sense");
    append(place, change.key, change.value);
  }
}

}  // namespace kv
