// sqlite_pages.hpp: zeroes the bytes of SQLite's pages that would differ between replicas.
//
// The layouts are those of "The Database Header" and "B-tree Pages" in SQLite's file format.
// Replicas compare the resulting pages, so what these functions write must never change.
#ifndef RAFTCS_DETAIL_SQLITE_PAGES_HPP
#define RAFTCS_DETAIL_SQLITE_PAGES_HPP

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace raftcs::detail::sqlite_pages {

inline constexpr size_t kPageBytesMin = 512, kPageBytesMax = 65'536;

// The database header begins the first page. Each of these fields has four bytes.
inline constexpr size_t kDatabaseHeaderBytes = 100, kHeaderFieldBytes = 4;
inline constexpr size_t kChangeCounterOffset = 24, kPageCountOffset = 28;
inline constexpr size_t kSchemaCookieOffset = 40, kSqliteVersionOffset = 96;

// A B-tree page has a header, an array of cell pointers, a gap, and then its content: the cells,
// and a chain of free blocks. The header begins with the page's type.
inline constexpr uint8_t kIndexInterior = 2, kTableInterior = 5, kIndexLeaf = 10, kTableLeaf = 13;
inline constexpr size_t kFirstFreeBlockOffset = 1, kCellCountOffset = 3, kContentStartOffset = 5;
inline constexpr size_t kLeafHeaderBytes = 8, kInteriorHeaderBytes = 12;
inline constexpr size_t kCellPointerBytes = 2, kPageNumberBytes = 4, kCellBytesMin = 4;

// A free block begins with the offset of the next one, and its own size.
inline constexpr size_t kFreeBlockSizeOffset = 2, kFreeBlockHeaderBytes = 4;

inline size_t read_u16(const uint8_t* at) { return size_t{at[0]} << 8 | at[1]; }
inline uint32_t read_u32(const uint8_t* at) {
  return uint32_t{at[0]} << 24 | uint32_t{at[1]} << 16 | uint32_t{at[2]} << 8 | at[3];
}

inline bool is_whole_page(size_t size, uint64_t offset) {
  return size >= kPageBytesMin && (size & (size - 1)) == 0 && offset % size == 0;
}
inline bool is_interior_page(uint8_t type) {
  return type == kIndexInterior || type == kTableInterior;
}
inline bool is_btree_page(uint8_t type) {
  return is_interior_page(type) || type == kIndexLeaf || type == kTableLeaf;
}

// Requires: `header` is that of a B-tree page. The result is relative to it.
inline size_t end_of_cell_pointers(const uint8_t* header) {
  return (is_interior_page(header[0]) ? kInteriorHeaderBytes : kLeafHeaderBytes) +
         kCellPointerBytes * read_u16(header + kCellCountOffset);
}

// It stops at the first block that is out of bounds or out of order.
inline void zero_free_blocks(uint8_t* page, size_t size, size_t content_start, size_t block) {
  while (block != 0) {
    if (block < content_start || block + kFreeBlockHeaderBytes > size) return;
    const size_t next = read_u16(page + block);
    const size_t block_bytes = read_u16(page + block + kFreeBlockSizeOffset);
    if (block_bytes < kFreeBlockHeaderBytes || block + block_bytes > size) return;
    std::memset(page + block + kFreeBlockHeaderBytes, 0, block_bytes - kFreeBlockHeaderBytes);
    if (next <= block) return;
    block = next;
  }
}

// Zeroes the bytes that SQLite never reads and that differ between its versions: the free space
// of a B-tree page, and the version number in the first page.
inline void zero_unused_bytes(uint8_t* page, size_t size, bool is_first_page) {
  if (is_first_page) std::memset(page + kSqliteVersionOffset, 0, kHeaderFieldBytes);
  const size_t header_start = is_first_page ? kDatabaseHeaderBytes : 0;
  const uint8_t* header = page + header_start;
  if (!is_btree_page(header[0])) return;
  const size_t gap_start = header_start + end_of_cell_pointers(header);
  const size_t stored_start = read_u16(header + kContentStartOffset);
  const size_t content_start = stored_start != 0 ? stored_start : kPageBytesMax;
  if (gap_start > content_start || content_start > size) return;
  std::memset(page + gap_start, 0, content_start - gap_start);
  zero_free_blocks(page, size, content_start, read_u16(header + kFirstFreeBlockOffset));
}

// The cell at `at` has a page number, the key's size as a varint, and the key. Of a long key it has
// only the beginning, and then the number of an overflow page.
inline size_t end_of_index_interior_cell(const uint8_t* page, size_t size, size_t at) {
  size_t key_bytes = 0;
  for (at += kPageNumberBytes; at < size;) {
    key_bytes = key_bytes << 7 | (page[at] & 0x7f);
    if (page[at++] < 0x80) break;
  }
  // The file format calls these three X, M and K.
  const size_t local_bytes_max = (size - 12) * 64 / 255 - 23;
  const size_t local_bytes_min = (size - 12) * 32 / 255 - 23;
  if (key_bytes <= local_bytes_max) return at + key_bytes;
  const size_t local_bytes =
      local_bytes_min + (key_bytes - local_bytes_min) % (size - kPageNumberBytes);
  return at + (local_bytes <= local_bytes_max ? local_bytes : local_bytes_min) + kPageNumberBytes;
}

// Zeroes the content of an index's interior page that is neither a cell nor a free block.
inline void zero_between_cells(uint8_t* page, size_t size) {
  std::bitset<kPageBytesMax> starts_cell;
  const size_t pointers_end = std::min(end_of_cell_pointers(page), size);
  for (size_t at = kInteriorHeaderBytes; at < pointers_end; at += kCellPointerBytes)
    starts_cell[read_u16(page + at)] = true;
  size_t free_block = read_u16(page + kFirstFreeBlockOffset);
  for (size_t at = std::max(read_u16(page + kContentStartOffset), pointers_end); at < size;) {
    if (starts_cell[at]) {
      at = end_of_index_interior_cell(page, size, at);
    } else if (at == free_block && at + kFreeBlockHeaderBytes <= size) {
      free_block = read_u16(page + at);
      at += std::max(read_u16(page + at + kFreeBlockSizeOffset), size_t{kFreeBlockHeaderBytes});
    } else {
      page[at++] = 0;
    }
  }
}

// A key of 0, 1 or '' in a WITHOUT ROWID table is a cell of three bytes. SQLite pads it to four
// with a byte of the cell that it formatted before, which a restarted member does not have.
// A DELETE may move such a cell to an interior page, where its padding belongs to no cell.
inline void zero_cell_padding(uint8_t* page, size_t size) {
  constexpr uint8_t kPaddedKeyBytes = 2;  // a leaf's cell begins with the size of its key
  if (page[0] == kIndexInterior) zero_between_cells(page, size);
  if (page[0] != kIndexLeaf) return;
  const size_t pointers_end = std::min(end_of_cell_pointers(page), size);
  for (size_t at = kLeafHeaderBytes; at < pointers_end; at += kCellPointerBytes) {
    const size_t cell = read_u16(page + at);
    if (cell + kCellBytesMin <= size && page[cell] == kPaddedKeyBytes)
      page[cell + kCellBytesMin - 1] = 0;
  }
}

}  // namespace raftcs::detail::sqlite_pages

#endif
