// page.hpp: a page of the B+tree, as the node and its workers both read it.
//
// A header and the sorted slots are at the front, and the cells grow from the end. A slot is a
// cell's place and its key's head: the four bytes after the prefix that all keys of the page share.
// So a search usually reads the slots and only one cell.
//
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

#include "table_store/memory.hpp"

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

// The number of leading bytes that are equal. Most keys are so short that a call of memcmp would
// cost more than comparing them.
inline size_t shared_length(std::string_view a, std::string_view b) {
  const size_t common = a.size() < b.size() ? a.size() : b.size();
  size_t at = 0;
  for (; at + 8 <= common; at += 8)
    if (const uint64_t differing = load<uint64_t>(&a[at]) ^ load<uint64_t>(&b[at]))
      return at + static_cast<size_t>(std::countr_zero(differing)) / 8;
  while (at < common && a[at] == b[at]) ++at;
  return at;
}
// As a > b, given their shared_length().
inline bool is_above_after(size_t shared, std::string_view a, std::string_view b) {
  return shared < a.size() &&
         (shared == b.size() || static_cast<uint8_t>(a[shared]) > static_cast<uint8_t>(b[shared]));
}
// As a < b.
inline bool is_before(std::string_view a, std::string_view b) {
  return is_above_after(shared_length(a, b), b, a);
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
  static constexpr size_t kRoom = kPageBytes - 16, kSlotBytes = 6;

  uint64_t version;      // that wrote it
  uint16_t count;        // of cells
  uint16_t cells_at;     // the lowest cell's place in `room`
  uint16_t used;         // bytes of the live cells and their slots
  uint8_t height;        // 0: a leaf
  uint8_t prefix_bytes;  // all keys that count agree in at least so many
  char room[kRoom];

  size_t place(size_t i) const { return load<uint16_t>(room + kSlotBytes * i); }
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
  size_t first() const { return height == 0 ? 0 : 1; }  // the first cell whose key counts
  uint32_t head(size_t i) const { return load<uint32_t>(room + kSlotBytes * i + 2); }
  uint32_t head_of(std::string_view of) const {
    if (of.size() >= prefix_bytes + sizeof(uint32_t))
      return __builtin_bswap32(load<uint32_t>(&of[prefix_bytes]));
    uint32_t bytes = 0;
    for (size_t at = prefix_bytes, shift = 24; at < of.size(); ++at, shift -= 8)
      bytes |= uint32_t{static_cast<uint8_t>(of[at])} << shift;
    return bytes;
  }
  struct Found {
    size_t index;   // the first cell whose key counts and is not less than the one sought
    bool is_equal;  // that cell exists, and has the key
  };
  // The heads decide as if `sought` had the page's prefix, and the cell that they lead to shows
  // whether it has.
  Found find(std::string_view sought) const {
    size_t low = first();
    if (low >= count) return {low, false};
    const uint32_t wanted = head_of(sought);
    for (size_t n = count - low; n > 1; n -= n / 2) low += head(low + n / 2) < wanted ? n / 2 : 0;
    low += head(low) < wanted ? 1 : 0;
    const std::string_view near = key(low < count ? low : low - 1);
    const size_t shared = shared_length(sought, near);
    const bool is_above = is_above_after(shared, sought, near);
    if (shared < prefix_bytes) return {is_above ? count : first(), false};
    if (low == count || !is_above) return {low, shared == near.size() && shared == sought.size()};
    for (size_t high = count; low + 1 < high;) {  // several keys have this head
      const size_t middle = (low + high) / 2;
      (head(middle) == wanted && is_before(key(middle), sought) ? low : high) = middle;
    }
    ++low;
    return {low, low < count && head(low) == wanted && key(low) == sought};
  }
  size_t lower_bound(std::string_view sought) const { return find(sought).index; }
  // Of an inner page: the cell whose child would hold the key.
  size_t route(std::string_view sought) const {
    const Found found = find(sought);
    return found.is_equal ? found.index : found.index - 1;
  }
};
static_assert(sizeof(Page) == kPageBytes);

}  // namespace raftcs::store
