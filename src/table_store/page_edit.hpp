// page_edit.hpp: changes the cells of one page, which no pinned version may contain.
#pragma once

#include <algorithm>
#include <span>
#include <vector>

#include "base/check.hpp"
#include "table_store/page.hpp"

namespace raftcs::store {

template <class T>
std::string_view bytes_of(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

// `place`: where the page has room for the cell.
inline void write_cell(Page& page, size_t place, const Cell& cell) {
  char* at = page.room + place;
  const uint16_t sizes[] = {
      static_cast<uint16_t>(cell.key.size()),
      cell.is_spilled ? Cell::kSpilled : static_cast<uint16_t>(cell.value.size())};
  std::memcpy(at, sizes, sizeof sizes);
  std::copy(cell.value.begin(), cell.value.end(),
            std::copy(cell.key.begin(), cell.key.end(), at + sizeof sizes));
}

inline uint8_t shared_bytes(std::string_view a, std::string_view b) {
  return static_cast<uint8_t>(shared_length(a.substr(0, UINT8_MAX), b));
}

inline void write_head(Page& page, size_t i) {
  const uint32_t head = page.head_of(page.key(i));
  std::memcpy(page.room + Page::kSlotBytes * i + sizeof(uint16_t), &head, sizeof head);
}

// The gap is between the slots and the cells.
inline bool fits_into_gap(const Page& page, const Cell& cell) {
  return Page::kSlotBytes * (page.count + 1) + cell.bytes() <= page.cells_at;
}

// Requires: the cell fits into the gap, and its key has the page's prefix.
inline void place_cell(Page& page, size_t i, const Cell& cell) {
  RCS_CHECK(i <= page.count && fits_into_gap(page, cell));
  page.cells_at = static_cast<uint16_t>(page.cells_at - cell.bytes());
  write_cell(page, page.cells_at, cell);
  char* slot = page.room + Page::kSlotBytes * i;
  if (i < page.count)
    std::memmove(slot + Page::kSlotBytes, slot, Page::kSlotBytes * (page.count - i));
  std::memcpy(slot, &page.cells_at, sizeof page.cells_at);
  write_head(page, i);
  ++page.count;
  page.used = static_cast<uint16_t>(page.used + Page::kSlotBytes + cell.bytes());
}

// Shortens the page's prefix until the key has it.
inline void share_prefix(Page& page, std::string_view key) {
  const bool is_first = page.count <= page.first();
  const uint8_t shared = shared_bytes(key, is_first ? key : page.key(page.count - 1));
  if (!is_first && shared >= page.prefix_bytes) return;
  page.prefix_bytes = shared;
  for (size_t i = page.first(); i < page.count; ++i) write_head(page, i);
}

// Joins the room of dropped cells to the gap, and lengthens the prefix if they have kept it short.
inline void defragment(Page& page) {
  const Page before = page;
  size_t at = Page::kRoom;
  for (size_t i = 0; i < before.count; ++i) {
    const size_t bytes = before.cell(i).bytes();
    at -= bytes;
    std::memmove(page.room + at, before.room + before.place(i), bytes);
    const auto place = static_cast<uint16_t>(at);
    std::memcpy(page.room + Page::kSlotBytes * i, &place, sizeof place);
  }
  page.cells_at = static_cast<uint16_t>(at);
  if (page.count <= page.first()) return;
  page.prefix_bytes = shared_bytes(page.key(page.first()), page.key(page.count - 1));
  if (page.prefix_bytes == before.prefix_bytes) return;
  for (size_t i = page.first(); i < page.count; ++i) write_head(page, i);
}

inline bool has_room(const Page& page, const Cell& cell) {
  return page.used + Page::kSlotBytes + cell.bytes() <= Page::kRoom;
}

// Requires: has_room(), and the cell is not in this page.
inline void insert_cell(Page& page, size_t i, const Cell& cell) {
  if (!fits_into_gap(page, cell)) defragment(page);
  share_prefix(page, cell.key);
  place_cell(page, i, cell);
}

inline void drop_cell(Page& page, size_t i) {
  page.used = static_cast<uint16_t>(page.used - Page::kSlotBytes - page.cell(i).bytes());
  char* slot = page.room + Page::kSlotBytes * i;
  std::memmove(slot, slot + Page::kSlotBytes, Page::kSlotBytes * (--page.count - i));
}

// Requires: the cells are not in this page.
inline void fill_page(Page& page, std::span<const Cell> cells) {
  page.count = page.used = 0;
  page.cells_at = Page::kRoom;
  page.prefix_bytes =
      cells.size() > page.first() ? shared_bytes(cells[page.first()].key, cells.back().key) : 0;
  for (const Cell& cell : cells) place_cell(page, page.count, cell);
}

inline void append_cells(const Page& page, std::vector<Cell>* cells) {
  for (size_t i = 0; i < page.count; ++i) cells->push_back(page.cell(i));
}

// Requires: the cell is in this page, and its value is a T.
template <class T>
void overwrite_value(Page& page, const Cell& cell, const T& value) {
  std::memcpy(page.room + (cell.value.data() - page.room), &value, sizeof value);
}

}  // namespace raftcs::store
