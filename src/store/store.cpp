// store.cpp: see store.hpp.
#include "store/store.hpp"

#include <algorithm>
#include <cstddef>

#include "base/check.hpp"
#include "base/crc32c.hpp"

namespace raftcs::store {
namespace {

constexpr size_t kInlineBytesMax = 1024;  // of a key and its value
constexpr size_t kSlotBytes = Page::kSlotBytes;

uint64_t scramble(uint64_t number) {
  number = (number ^ number >> 31) * 0x9E3779B97F4A7C15ull;
  return number ^ number >> 29;
}

uint64_t row_hash(std::string_view key, std::string_view value) {
  const uint32_t of_key = crc32c(0, key.data(), key.size());
  return scramble(uint64_t{of_key} << 32 | crc32c(of_key, value.data(), value.size()));
}

template <class T>
std::string_view bytes_of(const T& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

// `place`: where the page has room for the cell.
void write_cell(Page& page, size_t place, const Cell& cell) {
  char* at = page.room + place;
  const uint16_t sizes[] = {
      static_cast<uint16_t>(cell.key.size()),
      cell.is_spilled ? Cell::kSpilled : static_cast<uint16_t>(cell.value.size())};
  std::memcpy(at, sizes, sizeof sizes);
  std::copy(cell.value.begin(), cell.value.end(),
            std::copy(cell.key.begin(), cell.key.end(), at + sizeof sizes));
}

uint8_t shared_bytes(std::string_view a, std::string_view b) {
  a = a.substr(0, UINT8_MAX);
  return static_cast<uint8_t>(std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first -
                              a.begin());
}

void write_head(Page& page, size_t i) {
  const uint32_t head = page.head_of(page.key(i));
  std::memcpy(page.room + kSlotBytes * i + sizeof(uint16_t), &head, sizeof head);
}

// Requires: the gap between the slots and the cells has room, and the key has the page's prefix.
void place_cell(Page& page, size_t i, const Cell& cell) {
  RCS_CHECK(i <= page.count && kSlotBytes * (page.count + 1) + cell.bytes() <= page.cells_at);
  page.cells_at = static_cast<uint16_t>(page.cells_at - cell.bytes());
  write_cell(page, page.cells_at, cell);
  char* slot = page.room + kSlotBytes * i;
  std::memmove(slot + kSlotBytes, slot, kSlotBytes * (page.count - i));
  std::memcpy(slot, &page.cells_at, sizeof page.cells_at);
  write_head(page, i);
  ++page.count;
  page.used = static_cast<uint16_t>(page.used + kSlotBytes + cell.bytes());
}

// Shortens the page's prefix until the key has it.
void share_prefix(Page& page, std::string_view key) {
  const bool is_first = page.count <= page.first();
  const uint8_t shared = shared_bytes(key, is_first ? key : page.key(page.count - 1));
  if (!is_first && shared >= page.prefix_bytes) return;
  page.prefix_bytes = shared;
  for (size_t i = page.first(); i < page.count; ++i) write_head(page, i);
}

void drop_cell(Page& page, size_t i) {
  page.used = static_cast<uint16_t>(page.used - kSlotBytes - page.cell(i).bytes());
  char* slot = page.room + kSlotBytes * i;
  std::memmove(slot, slot + kSlotBytes, kSlotBytes * (--page.count - i));
}

// Requires: the cells are not in this page.
void fill_page(Page& page, std::span<const Cell> cells) {
  page.count = page.used = 0;
  page.cells_at = Page::kRoom;
  page.prefix_bytes =
      cells.size() > page.first() ? shared_bytes(cells[page.first()].key, cells.back().key) : 0;
  for (const Cell& cell : cells) place_cell(page, page.count, cell);
}

void append_cells(const Page& page, std::vector<Cell>* cells) {
  for (size_t i = 0; i < page.count; ++i) cells->push_back(page.cell(i));
}

}  // namespace

Result<std::unique_ptr<Store>> Store::create() {
  RCS_ASSIGN(memory, Memory::create());
  return std::unique_ptr<Store>(new Store(std::move(memory)));
}

// --- versions -----------------------------------------------------------------------------------

std::shared_ptr<const Version> Store::pin() {
  release_pins();
  if (auto latest = unchanged_.lock()) return latest;
  auto version = std::make_shared<Version>();
  version->is_released = std::make_shared<std::atomic<bool>>(false);
  version->memory = memory_;
  version->segments = memory_->segments();
  version->root = root_;
  version->head = head_;
  version->bytes = row_bytes_;
  version->spaces = spaces_;
  pins_.push_back({version_++, version->is_released, {}});
  unchanged_ = version;
  return version;
}

bool Store::trim() {
  release_pins();
  return allocator_.trim();
}

void Store::release_pins() {
  for (size_t i = pins_.size(); i-- > 0;) {
    if (!pins_[i].is_released->load(std::memory_order_acquire)) continue;
    for (const Block& block : pins_[i].retired) retire(block, i);
    pins_.erase(pins_.begin() + static_cast<ptrdiff_t>(i));
  }
}

// Only the first `pins` pins can contain the block. The last of them does if any does.
void Store::retire(Block block, size_t pins) {
  if (pins > 0 && load<uint64_t>(memory_->at(block.offset)) <= pins_[pins - 1].version)
    pins_[pins - 1].retired.push_back(block);
  else
    allocator_.release(block.offset, block.bytes);
}

Offset Store::new_page(uint8_t height, std::span<const Cell> cells) {
  const Offset offset = allocator_.allocate(kPageBytes);
  page(offset).version = version_;
  page(offset).height = height;
  fill_page(page(offset), cells);
  return offset;
}

Offset Store::writable(Offset offset) {
  if (pins_.empty() || page(offset).version > pins_.back().version) return offset;
  const Offset copy = allocator_.allocate(kPageBytes);
  // The gap between the slots and the cells holds nothing.
  const Page& from = page(offset);
  std::memmove(&page(copy), &from, offsetof(Page, room) + kSlotBytes * from.count);
  std::memmove(page(copy).room + from.cells_at, from.room + from.cells_at,
               Page::kRoom - from.cells_at);
  page(copy).version = version_;
  retire({offset, kPageBytes}, pins_.size());
  return copy;
}

Offset Store::writable_child(Page& parent, size_t i) {
  const Cell cell = parent.cell(i);
  const Offset child = writable(cell.child());
  std::memcpy(parent.room + (cell.value.data() - parent.room), &child, sizeof child);
  return child;
}

Status Store::begin_change() {
  unchanged_.reset();
  return allocator_.reserve();
}

void Store::set_head(uint64_t number) {
  RCS_CHECK(number >= head_);
  unchanged_.reset();
  head_ = number;
}

uint64_t Store::digest() const { return scramble(row_hashes_ + scramble(head_)); }

// --- insertion ----------------------------------------------------------------------------------

Status Store::put(std::string_view key, std::string_view value) {
  RCS_CHECK(key.size() <= kKeyBytesMax && value.size() <= kValueBytesMax);
  RCS_TRY(begin_change());
  Cell cell{key, value};
  Spill spill{0, value.size()};
  if (key.size() + value.size() > kInlineBytesMax && value.size() > sizeof spill) {
    spill.offset = allocator_.allocate(sizeof version_ + value.size());
    std::memcpy(memory_->at(spill.offset), &version_, sizeof version_);
    std::memcpy(memory_->at(spill.offset) + sizeof version_, value.data(), value.size());
    cell = {key, bytes_of(spill), true};
  }
  row_hashes_ += row_hash(key, value);
  row_bytes_ += key.size() + value.size();
  spaces_.of_key(key) += key.size() + value.size();
  root_ = root_ == 0 ? new_page(0, {}) : writable(root_);
  if (const std::optional<Split> split = insert(page(root_), cell)) {
    const Offset left = root_;
    const Cell children[] = {{{}, bytes_of(left)}, {split->separator, bytes_of(split->right)}};
    root_ = new_page(static_cast<uint8_t>(page(left).height + 1), children);
  }
  return Status::ok();
}

std::optional<Store::Split> Store::insert(Page& into, const Cell& cell) {
  if (into.height == 0) {
    const size_t i = into.lower_bound(cell.key);
    if (!into.has_at(i, cell.key)) return add_cell(into, i, cell);
    const size_t room = into.cell(i).bytes();
    forget_row(into.cell(i));
    if (cell.bytes() > room) return drop_cell(into, i), add_cell(into, i, cell);
    write_cell(into, into.place(i), cell);  // otherwise each update would compact a full leaf
    into.used = static_cast<uint16_t>(into.used - room + cell.bytes());
    return std::nullopt;
  }
  const size_t i = into.route(cell.key);
  const std::optional<Split> split = insert(page(writable_child(into, i)), cell);
  if (!split) return std::nullopt;
  return add_cell(into, i + 1, {split->separator, bytes_of(split->right)});
}

std::optional<Store::Split> Store::add_cell(Page& to, size_t i, const Cell& cell) {
  if (kSlotBytes * (to.count + 1) + cell.bytes() <= to.cells_at) {
    share_prefix(to, cell.key);
    place_cell(to, i, cell);
    return std::nullopt;
  }
  const size_t total = to.used + kSlotBytes + cell.bytes();
  // Ascending keys leave full leaves. The lowest possible separator sends all later keys of this
  // gap to the new leaf.
  if (total > Page::kRoom && to.height == 0 && i == to.count)
    return Split{std::string(to.key(i - 1)) + '\0', new_page(0, {&cell, 1})};
  const Page before = to;
  std::vector<Cell> all;
  all.reserve(before.count + 1);
  append_cells(before, &all);
  all.insert(all.begin() + static_cast<ptrdiff_t>(i), cell);
  size_t kept = total <= Page::kRoom ? all.size() : 0;
  for (size_t bytes = 0; kept + 1 < all.size() && 2 * bytes < total; ++kept)
    bytes += kSlotBytes + all[kept].bytes();
  fill_page(to, std::span(all).first(kept));
  if (kept == all.size()) return std::nullopt;
  return Split{std::string(all[kept].key), new_page(to.height, std::span(all).subspan(kept))};
}

// --- removal ------------------------------------------------------------------------------------

Status Store::erase(std::string_view key) {
  if (!tree().get(key)) return Status::ok();
  RCS_TRY(begin_change());
  root_ = writable(root_);
  remove(page(root_), key);
  while (root_ != 0 && page(root_).count <= (page(root_).height == 0 ? 0 : 1)) {
    const Offset old = root_;
    root_ = page(old).count == 0 ? 0 : page(old).cell(0).child();
    retire({old, kPageBytes}, pins_.size());
  }
  return Status::ok();
}

void Store::forget_row(const Cell& cell) {
  const std::string_view value = value_of(*memory_, cell);
  row_hashes_ -= row_hash(cell.key, value);
  row_bytes_ -= cell.key.size() + value.size();
  spaces_.of_key(cell.key) -= cell.key.size() + value.size();
  if (cell.is_spilled) retire({cell.spill().offset, sizeof version_ + value.size()}, pins_.size());
}

void Store::remove(Page& from, std::string_view key) {
  if (from.height == 0) {
    const size_t row = from.lower_bound(key);
    forget_row(from.cell(row));
    return drop_cell(from, row);
  }
  const size_t i = from.route(key);
  const Offset child = writable_child(from, i);
  remove(page(child), key);
  if (page(child).count == 0) {
    retire({child, kPageBytes}, pins_.size());
    drop_cell(from, i);
  } else if (page(child).used < Page::kRoom / 3 && from.count > 1) {
    merge_children(from, i == 0 ? 0 : i - 1);
  }
}

// Does nothing unless the children `left` and `left + 1` fit into one page.
void Store::merge_children(Page& parent, size_t left) {
  const Cell right = parent.cell(left + 1);
  const Offset offsets[] = {parent.cell(left).child(), right.child()};
  const Page& first = page(offsets[0]);
  if (first.used + page(offsets[1]).used + right.key.size() > Page::kRoom) return;
  std::vector<Cell> all;
  append_cells(first, &all);
  append_cells(page(offsets[1]), &all);
  if (first.height > 0) all[first.count].key = right.key;  // it is no longer ignored
  const Offset merged = new_page(first.height, all);
  std::memcpy(parent.room + (parent.cell(left).value.data() - parent.room), &merged, sizeof merged);
  drop_cell(parent, left + 1);
  for (const Offset offset : offsets) retire({offset, kPageBytes}, pins_.size());
}

}  // namespace raftcs::store
