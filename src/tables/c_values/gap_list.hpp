// gap_list.hpp: a list with access by position, in which erasing near the last erasure is cheap.
//
// A scan that erases items as it goes would move the rest of a vector each time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

namespace raftcs::tables::values {

template <class T>
class GapList {
 public:
  struct Iterator {
    const GapList* list;
    size_t position;

    T operator*() const { return (*list)[position]; }
    void operator++() { ++position; }
    bool operator!=(const Iterator& other) const { return position != other.position; }
  };

  size_t size() const { return slots_.size() - gap_size_; }
  T operator[](size_t position) const {
    return slots_[position < gap_begin_ ? position : position + gap_size_];
  }
  Iterator begin() const { return {this, 0}; }
  Iterator end() const { return {this, size()}; }

  void reserve(size_t count) { slots_.reserve(count + gap_size_); }
  void push_back(T item) { slots_.push_back(item); }

  void erase(size_t position) {
    T* const slots = slots_.data();
    if (gap_size_ != 0 && position < gap_begin_)
      std::copy_backward(slots + position + 1, slots + gap_begin_, slots + gap_begin_ + gap_size_);
    else if (gap_size_ != 0)
      std::copy(slots + gap_begin_ + gap_size_, slots + position + gap_size_, slots + gap_begin_);
    gap_begin_ = position;
    ++gap_size_;
    if (gap_size_ > size()) close_gap();
  }

  void clear() {
    constexpr size_t kKeptCapacityMax = 32;
    slots_.clear();
    if (slots_.capacity() > kKeptCapacityMax) slots_.shrink_to_fit();
    gap_begin_ = gap_size_ = 0;
  }

 private:
  void close_gap() {
    const auto gap = slots_.begin() + static_cast<std::ptrdiff_t>(gap_begin_);
    slots_.erase(gap, gap + static_cast<std::ptrdiff_t>(gap_size_));
    gap_begin_ = gap_size_ = 0;
  }

  std::vector<T> slots_;
  size_t gap_begin_ = 0, gap_size_ = 0;
};

}  // namespace raftcs::tables::values
