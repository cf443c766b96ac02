// ring.hpp: a queue in one power-of-two block, reachable by position.
//
// Cached replies and undelivered pushes live in one each: ids are consecutive, so an id
// minus the first id is a position. An empty ring owns nothing (there may be 100,000
// sessions); popped places are reset at once, so that what they held is freed.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <utility>
#include <vector>

namespace raftcs::rsm {

template <class T>
class Ring {
 public:
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Requires: i < size().
  T& operator[](size_t i) { return block_[(head_ + i) & mask_]; }
  const T& operator[](size_t i) const { return block_[(head_ + i) & mask_]; }

  T& front() { return block_[head_]; }

  // Adds a place that holds T{}.
  T& extend() {
    extend_to(size_ + 1);
    return (*this)[size_ - 1];
  }
  // Adds such places until there are so many.
  void extend_to(size_t size) {
    if (size <= size_) return;
    if (size - 1 > mask_ || block_.empty()) grow(size);
    size_ = size;
  }
  void push_back(T value) { extend() = std::move(value); }
  // Requires: !empty().
  void pop_front() {
    front() = T{};
    head_ = (head_ + 1) & mask_;
    --size_;
    shrink();
  }
  void pop_back() {
    (*this)[size_ - 1] = T{};
    --size_;
    shrink();
  }

 private:
  static constexpr size_t kKeep = 64;  // an idle session keeps a small block, not a large one

  [[gnu::noinline]] void grow(size_t size) {
    std::vector<T> bigger(std::bit_ceil(std::max<size_t>(size, 4)));
    for (size_t i = 0; i < size_; ++i) bigger[i] = std::move((*this)[i]);
    block_ = std::move(bigger);
    mask_ = block_.size() - 1;
    head_ = 0;
  }
  void shrink() {
    if (size_ == 0 && mask_ >= kKeep) release();
  }
  [[gnu::noinline]] void release() { *this = Ring(); }

  std::vector<T> block_;
  size_t mask_ = 0;  // its size less one, which else takes a division
  size_t head_ = 0;
  size_t size_ = 0;
};

}  // namespace raftcs::rsm
