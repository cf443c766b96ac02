// value.hpp: a key's value, in one allocation that the map, the history and snapshots share.
//
// Threads: only the apply thread creates values and copies pointers to them. Any thread may read a
// value and drop its pointer.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <new>
#include <string_view>
#include <utility>

#include "bindings.hpp"

namespace kv {

struct Value {
  uint64_t version;
  std::string_view bytes;  // stored directly after this struct
  Binding binding;
  uint64_t hash;  // of key and value; cached, so that a change need not read the old value
  std::atomic<size_t> owners{1};
};

// Like a shared_ptr, but a sole owner uses no locked instruction. Such an instruction waits for all
// earlier stores, and those of a new value go to uncached memory.
class ValuePtr {
 public:
  ValuePtr() = default;
  ValuePtr(const ValuePtr& other) : value_(other.value_) {
    if (value_ == nullptr) return;
    if (is_alone())
      value_->owners.store(2, std::memory_order_relaxed);
    else
      value_->owners.fetch_add(1, std::memory_order_relaxed);
  }
  ValuePtr(ValuePtr&& other) noexcept : value_(std::exchange(other.value_, nullptr)) {}
  ValuePtr& operator=(ValuePtr other) noexcept {
    std::swap(value_, other.value_);
    return *this;
  }
  ~ValuePtr() {
    if (value_ == nullptr) return;
    if (is_alone() || value_->owners.fetch_sub(1, std::memory_order_acq_rel) == 1)
      ::operator delete(value_);
  }

  explicit operator bool() const { return value_ != nullptr; }
  const Value* get() const { return value_; }
  const Value& operator*() const { return *value_; }
  const Value* operator->() const { return value_; }

 private:
  friend class ValueMaker;
  explicit ValuePtr(Value* value) : value_(value) {}
  bool is_alone() const { return value_->owners.load(std::memory_order_acquire) == 1; }

  Value* value_ = nullptr;
};

// Most values replace one of the same size, so this reuses the memory of a few freed values.
class ValueMaker {
 public:
  // Creates a value from `bytes` followed by `more`. hash_of(the whole value) returns its hash.
  template <class HashOf>
  ValuePtr make(uint64_t version, const Binding& binding, std::string_view bytes,
                std::string_view more, const HashOf& hash_of) {
    const size_t size = bytes.size() + more.size();
    void* memory = take(size);
    char* data = static_cast<char*>(memory) + sizeof(Value);
    bytes.copy(data, bytes.size());
    more.copy(data + bytes.size(), more.size());
    auto* value = new (memory) Value{version, {data, size}, binding, 0};
    // Hash the source if possible: reading the copy would wait for uncached memory.
    value->hash = hash_of(more.empty() ? bytes : value->bytes);
    return ValuePtr(value);
  }
  void drop(ValuePtr value) {
    if (value.is_alone() && value->bytes.size() <= kSpareBytesMax && count_ < spares_.size())
      std::swap(spares_[count_++].value_, value.value_);
  }

 private:
  static constexpr size_t kSparesMax = 16;
  static constexpr size_t kSpareBytesMax = 4096;

  void* take(size_t size) {
    if (count_ > 0) {
      ValuePtr spare = std::move(spares_[--count_]);
      if (spare->bytes.size() == size) return std::exchange(spare.value_, nullptr);
    }
    return ::operator new(sizeof(Value) + size);
  }

  std::array<ValuePtr, kSparesMax> spares_;
  size_t count_ = 0;
};

}  // namespace kv
