// page.hpp: a page of the B+tree, as the node and its workers both read it.
//
// A header and the sorted offsets of the cells are at the front, and the cells grow from the end.
// A cell is its two sizes, a key and a value. In an inner page the value is a child's offset, and
// the key is at most every key below that child; the first cell's key is ignored. A large value is
// in a block of its own, and its cell holds a Spill.
//
// Any change here needs a new tables::kWorkerProtocol. The layout is never stored on disk.
#pragma once

#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "store/memory.hpp"

namespace raftcs::store {

constexpr size_t kPageBytes = 4096;
constexpr size_t kKeyBytesMax = 1040;  // so that a page holds three cells of any size
constexpr size_t kValueBytesMax = 16 << 20;

template <class T>
T load(const void* from) {
  T value;
  std::memcpy(&value, from, sizeof value);
  return value;
}

// As a < b. Most keys are so short that a call of memcmp would cost more than comparing them.
inline bool is_before(std::string_view a, std::string_view b) {
  const size_t common = a.size() < b.size() ? a.size() : b.size();
  size_t at = 0;
  for (; at + 8 <= common; at += 8)
    if (const auto x = load<uint64_t>(&a[at]), y = load<uint64_t>(&b[at]); x != y)
      return __builtin_bswap64(x) < __builtin_bswap64(y);
  for (; at < common; ++at)
    if (a[at] != b[at]) return static_cast<uint8_t>(a[at]) < static_cast<uint8_t>(b[at]);
  return a.size() < b.size();
}
static_assert(std::endian::native == std::endian::little);

struct Spill {  // its block begins with the version that wrote it, as a page does
  Offset offset;
  uint64_t size;
};

struct Cell {
  static constexpr uint16_t kSpilled = 0xffff;  // in place of the value's size
  std::string_view key, value;
  bool is_spilled = false;

  size_t bytes() const { return 4 + key.size() + value.size(); }
  Offset child() const { return load<Offset>(value.data()); }
  Spill spill() const { return load<Spill>(value.data()); }
};

struct Page {
  static constexpr size_t kRoom = kPageBytes - 16;

  uint64_t version;   // that wrote it
  uint16_t count;     // of cells
  uint16_t cells_at;  // the lowest cell's place in `room`
  uint16_t used;      // bytes of the live cells and their slots
  uint16_t height;    // 0: a leaf
  char room[kRoom];

  size_t place(size_t i) const { return load<uint16_t>(room + 2 * i); }
  std::string_view key(size_t i) const {
    const char* at = room + place(i);
    return {at + 4, load<uint16_t>(at)};
  }
  Cell cell(size_t i) const {
    const std::string_view own = key(i);
    const auto size = load<uint16_t>(own.data() - 2);
    const bool is_spilled = size == Cell::kSpilled;
    return {own, {own.data() + own.size(), is_spilled ? sizeof(Spill) : size}, is_spilled};
  }
  // The first cell from `low` on whose key is not less than `sought`.
  size_t lower_bound(std::string_view sought, size_t low = 0) const {
    for (size_t high = count; low < high;) {
      const size_t middle = (low + high) / 2;
      __builtin_prefetch(room + place((low + middle) / 2));
      __builtin_prefetch(room + place((middle + high) / 2));
      if (is_before(key(middle), sought))
        low = middle + 1;
      else
        high = middle;
    }
    return low;
  }
  bool has_at(size_t i, std::string_view sought) const { return i < count && key(i) == sought; }
  // Of an inner page: the cell whose child would hold the key.
  size_t route(std::string_view sought) const {
    const size_t i = lower_bound(sought, 1);
    return has_at(i, sought) ? i : i - 1;
  }
};
static_assert(sizeof(Page) == kPageBytes);

}  // namespace raftcs::store
