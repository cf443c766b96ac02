// store.hpp: the keys and values, plus the data that each change updates: the digest and the index
// of ephemeral and expiring keys.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "../common/hash.hpp"
#include "bindings.hpp"
#include "raftcs_cow_map.hpp"
#include "value.hpp"

namespace kv {

enum AppCode : int32_t {
  kOk = 0,
  kNotFound = 1,
  kCompareFailed = 2,
  kNotANumber = 3,
  kMalformed = 4,
  kTooLarge = 5,
  kNotHeld = 6,    // the caller does not hold the lock
  kElection = 7,   // the key is an election's
  kForgotten = 8,  // the changes since that version were compacted
};

using Values = raftcs_sm::CowMap<std::string, ValuePtr>;

inline int64_t number(uint64_t v) { return static_cast<int64_t>(v); }  // as MessagePack has it

struct Put {
  std::string_view key;
  std::string_view value;
  uint64_t version;
};
constexpr size_t kPutsAtOnceMax = 16;

class Store {
 public:
  const Value* find(std::string_view key) const {
    const ValuePtr* value = values_.find(key);
    return value == nullptr ? nullptr : value->get();
  }
  ValuePtr share(std::string_view key) const {
    const ValuePtr* value = values_.find(key);
    return value == nullptr ? ValuePtr() : *value;
  }
  Binding binding_of(std::string_view key) const {
    const Value* value = find(key);
    return value == nullptr ? Binding{} : value->binding;
  }
  const Values& values() const { return values_; }
  const Bindings& bindings() const { return bindings_; }
  uint64_t digest() const { return digest_; }

  // `value` may point into a stored value. Returns the new value, valid until the next change.
  const ValuePtr& set(std::string_view key, std::string_view value, uint64_t version,
                      const Binding& binding = {}, std::string_view more = {}) {
    ValuePtr& present = values_[key];
    // The old value is probably not cached: prefetch it while the new one is hashed.
    __builtin_prefetch(present.get());
    retire(key, std::exchange(present, make(key, value, version, binding, more)));
    bindings_.add(key, binding);
    return present;
  }
  // Calls set() for each put in order, then was_set(i, value), which must not use this store. Their
  // memory is prefetched together. Requires: at most kPutsAtOnceMax puts.
  template <class WasSet>
  void set_all(std::span<const Put> puts, const WasSet& was_set) {
    const auto key_at = [puts](size_t i) { return puts[i].key; };
    values_.change_each(puts.size(), key_at, [&](size_t i, ValuePtr& present) {
      const Put& put = puts[i];
      __builtin_prefetch(present.get());
      replaced_[i] = std::exchange(present, make(put.key, put.value, put.version, {}, {}));
      was_set(i, present);
    });
    ValuePtr* replaced = replaced_.data();
    for (const Put& put : puts) retire(put.key, std::move(*replaced++));
  }
  void erase(std::string_view key) {
    const Value& present = *find(key);
    digest_ ^= present.hash;
    bindings_.remove(key, present.binding);
    values_.erase(key);
  }

 private:
  ValuePtr make(std::string_view key, std::string_view value, uint64_t version,
                const Binding& binding, std::string_view more) {
    const auto hash_of = [&](std::string_view all) { return hash(key, all, version, binding); };
    ValuePtr fresh = maker_.make(version, binding, value, more, hash_of);
    digest_ ^= fresh->hash;
    return fresh;
  }
  void retire(const std::string_view& key, ValuePtr replaced) {
    if (!replaced) return;
    digest_ ^= replaced->hash;
    if (replaced->binding != Binding{}) bindings_.remove(key, replaced->binding);
    maker_.drop(std::move(replaced));
  }
  // The digest does not depend on the order of keys, so each change updates it incrementally.
  static uint64_t hash(std::string_view key, std::string_view value, uint64_t version,
                       const Binding& binding) {
    uint64_t h = 0xcbf29ce484222325ull ^ version;
    h = plugins::add_to_hash(h, key);
    h = plugins::add_to_hash(h, value);
    if (binding != Binding{}) {
      const auto end_ns = static_cast<uint64_t>(binding.end_ns);
      h = (h ^ binding.session) * 0x9E3779B97F4A7C15ull ^ end_ns;
    }
    return h ^ (h >> 29);
  }

  Values values_;
  Bindings bindings_;  // an index of values_
  uint64_t digest_ = 0;
  ValueMaker maker_;
  std::array<ValuePtr, kPutsAtOnceMax> replaced_;  // within set_all()
};

}  // namespace kv
