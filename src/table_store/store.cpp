// store.cpp: see store.hpp.
#include "table_store/store.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/check.hpp"
#include "table_store/digest.hpp"
#include "table_store/page_edit.hpp"

namespace raftcs::store {
namespace {

constexpr size_t kInlineBytesMax = 1024;  // of a key and its value
constexpr size_t kSlotBytes = Page::kSlotBytes;
constexpr size_t kSparseBytes = Page::kRoom / 3;  // a page below this tries to merge
// Two leaves share their rows only if this much stays free, so that they need not do so again soon.
constexpr size_t kSharedFreeBytesMin = Page::kRoom / 16;
// A block may pass through several pins, and releasing must outpace retiring.
constexpr size_t kReleasesPerRetired = 4;
constexpr size_t kReleasesPerPin = 1024;
constexpr size_t kRetiredPerCollection = 256;
constexpr uint64_t kLongRunBytes = 64 << 10;
constexpr uint64_t kQuicklyHashedBytes = 16 << 20;  // about 2 ms

static_assert(kPageBytes == kFrameBytes);

bool is_spilled(size_t key_bytes, size_t value_bytes) {
  return key_bytes + value_bytes > kInlineBytesMax && value_bytes > sizeof(Spill);
}

}  // namespace

void WriteSizes::add(size_t key_bytes, size_t value_bytes) {
  ++rows;
  if (is_spilled(key_bytes, value_bytes))
    run_bytes += Allocator::run_bytes_for(sizeof(uint64_t) + value_bytes);
}

Result<std::unique_ptr<Store>> Store::create() {
  RCS_ASSIGN(memory, Memory::create());
  return std::unique_ptr<Store>(new Store(std::move(memory)));
}

// --- room ---------------------------------------------------------------------------------------

// Large values never move, so little data can leave no long free run, and pins can hold the rest.
// That costs only address space, but `ulimit -f` and `-v` limit it. A small store is rebuilt
// instead of growing, while there is still room for a second one. A large one only as the last
// resort.
Status Store::reserve(uint64_t run_bytes) {
  const uint64_t needed_bytes = 2 * data_bytes() + run_bytes + kSettledSlackBytes;
  if (run_bytes >= kLongRunBytes && data_bytes() < Memory::kSegmentBytes &&
      frames_->free_bytes() > needed_bytes && !frames_->has_run(run_bytes))
    (void)rebuild();
  Status status = frames_->reserve(run_bytes, kChangeBytesMax);
  if (status.is_ok() || frames_->taken_bytes() + frames_->free_bytes() < needed_bytes ||
      !rebuild().is_ok())
    return status;
  return frames_->reserve(run_bytes, kChangeBytesMax);
}

// For each level, a change copies at most one page that is older than these changes. A split, a
// merge or sharing with a neighbour takes one more. Replacing or deleting a value hashes all of it.
bool Store::can_write_quickly(const WriteSizes& sizes) const {
  if (root_ == 0 || sizes.rows * longest_spill_bytes_ > kQuicklyHashedBytes) return false;
  const uint64_t pages = sizes.rows * (2 * (page(root_).height + 1) + 1);
  const uint64_t bytes = sizes.run_bytes + pages * kPageBytes + kChangeBytesMax;
  return sizes.run_bytes == 0 ? frames_->free_bytes() >= bytes : frames_->has_run(bytes);
}

// Pins keep the old memory, as after a snapshot is installed. A failure changes nothing.
Status Store::rebuild() {
  RCS_ASSIGN(fresh, create());
  Status status;
  tree().for_each([&, &to = *fresh](const Row& row) {
    status = to.append(row.key, row.value);
    return status.is_ok();
  });
  RCS_TRY(status);
  fresh->set_head(head_);
  if (fresh->digest() != digest()) return {RAFTCS_ERR_CORRUPT, "the tables are corrupt in memory"};
  std::swap(*this, *fresh);
  return Status::ok();
}

// --- versions -----------------------------------------------------------------------------------

void Store::collect_pins() {
  release_pins(kReleasesPerPin + kReleasesPerRetired * std::exchange(newly_retired_, 0));
  for (const Pin& each : pins_)
    each.state->free_bytes.store(frames_->free_bytes(), std::memory_order_relaxed);
}

std::shared_ptr<const Version> Store::pin() {
  collect_pins();
  if (auto latest = unchanged_.lock()) return latest;
  if (bound_percent_ > kBoundPercentMin)  // the rows that did not pack well may have gone
    bound_percent_ = std::min(bound_percent_, bound_percent_for(data_bytes()));
  auto version = std::make_shared<Version>();
  version->state = std::make_shared<PinState>();
  version->memory = memory_;
  version->segments = memory_->segments();
  version->root = root_;
  version->head = head_;
  version->bytes = row_bytes_;
  version->rows = rows_;
  version->digest = digest();
  version->state->free_bytes.store(frames_->free_bytes(), std::memory_order_relaxed);
  version->spaces = spaces_;
  pins_.push_back({version_++, version->state, {}});
  unchanged_ = version;
  return version;
}

// Returns true if the budget, in blocks, did not suffice.
bool Store::release_pins(size_t budget) {
  bool has_more = false;
  for (size_t i = 0; i < pins_.size();) {
    std::vector<Block>& retired = pins_[i].retired;
    if (!pins_[i].state->is_released.load(std::memory_order_acquire)) {
      ++i;
      continue;
    }
    for (; !retired.empty() && budget > 0; --budget) {
      retired_bytes_ -= retired.back().bytes;
      keep_or_free(retired.back(), i);
      retired.pop_back();
    }
    if (retired.empty()) {
      pins_.erase(pins_.begin() + static_cast<ptrdiff_t>(i));
    } else {
      has_more = true;
      ++i;
    }
  }
  return has_more;
}

void Store::retire(Block block) {
  ++newly_retired_;
  keep_or_free(block, pins_.size());
}

// Only the first `pins` pins can contain the block. The last of them does if any does.
void Store::keep_or_free(Block block, size_t pins) {
  if (pins > 0 && load<uint64_t>(memory_->at(block.offset)) <= pins_[pins - 1].version) {
    pins_[pins - 1].retired.push_back(block);
    retired_bytes_ += block.bytes;
    std::atomic<uint64_t>& kept = pins_[pins - 1].state->kept_bytes;
    kept.store(kept.load(std::memory_order_relaxed) + block.bytes, std::memory_order_relaxed);
  } else if (block.is_page) {
    frames_->release(block.offset, kPageBytes);
  } else {
    allocator_->release(block.offset, block.bytes);
  }
}

Spill Store::write_spill(Offset offset, std::string_view value) {
  std::memcpy(memory_->at(offset), &version_, sizeof version_);
  std::memcpy(memory_->at(offset) + sizeof version_, value.data(), value.size());
  return {.offset = offset, .size = value.size()};
}

Offset Store::new_page(uint8_t height, std::span<const Cell> cells) {
  const Offset offset = frames_->take(kPageBytes);
  page(offset).version = version_;
  page(offset).height = height;
  fill_page(page(offset), cells);
  return offset;
}

Offset Store::writable(Offset offset) {
  if (pins_.empty() || page(offset).version > pins_.back().version) return offset;
  const Offset copy = frames_->take(kPageBytes);
  // The gap between the slots and the cells holds nothing.
  const Page& from = page(offset);
  std::memmove(&page(copy), &from, offsetof(Page, room) + kSlotBytes * from.count);
  std::memmove(page(copy).room + from.cells_at, from.room + from.cells_at,
               Page::kRoom - from.cells_at);
  page(copy).version = version_;
  retire_page(offset);
  return copy;
}

Offset Store::writable_child(Page& parent, size_t i) {
  const Cell cell = parent.cell(i);
  if (pins_.empty()) return cell.child();
  const Offset child = writable(cell.child());
  overwrite_value(parent, cell, child);
  return child;
}

void Store::begin_change() {
  unchanged_.reset();
  ++changes_;
  // One transaction can copy all pages. A reader that is ended meanwhile must make room for them.
  if (newly_retired_ >= kRetiredPerCollection) collect_pins();
}

void Store::set_head(uint64_t number) {
  RCS_CHECK(number >= head_);
  unchanged_.reset();
  head_ = number;
}

uint64_t Store::digest() const { return digest_of(row_hashes_, head_); }

// --- insertion ----------------------------------------------------------------------------------

Status Store::put(std::string_view key, std::string_view value) {
  RCS_CHECK(key.size() <= kKeyBytesMax && value.size() <= kValueBytesMax);
  Cell cell{key, value};
  Spill spill{};
  if (is_spilled(key.size(), value.size())) {
    const uint64_t bytes = sizeof version_ + value.size();
    longest_spill_bytes_ = std::max(longest_spill_bytes_, bytes);
    RCS_TRY(reserve(Allocator::run_bytes_for(bytes)));
    spill = write_spill(allocator_->allocate(bytes), value);
    cell = {key, bytes_of(spill), true};
  } else if (frames_->free_bytes() < kChangeBytesMax) {
    RCS_TRY(reserve(0));
  }
  begin_change();
  count_row(key, value);
  root_ = root_ == 0 ? new_page(0, {}) : writable(root_);
  Page& root = page(root_);
  if (const std::optional<Split> split = insert(root, cell))
    grow_root(*split);
  else if (root.count == 1)
    shrink_root();
  return Status::ok();
}

Status Store::append(std::string_view key, std::string_view value) {
  if (root_ == 0 || !pins_.empty() || key.size() + value.size() > kInlineBytesMax)
    return put(key, value);
  Page* last = &page(root_);
  while (last->height > 0) last = &page(last->cell(last->count - 1).child());
  const Cell cell{key, value};
  if (!fits_into_gap(*last, cell) || !is_before(last->key(last->count - 1), key))
    return put(key, value);
  begin_change();
  count_row(key, value);
  share_prefix(*last, key);
  place_cell(*last, last->count, cell);
  return Status::ok();
}

inline void Store::count_row(std::string_view key, std::string_view value) {
  ++rows_;
  row_hashes_ += row_hash(key, value);
  row_bytes_ += key.size() + value.size();
  spaces_.add(key, value);
}

void Store::grow_root(const Split& split) {
  const Offset left = root_;
  const Cell children[] = {{{}, bytes_of(left)}, {split.separator, bytes_of(split.right)}};
  root_ = new_page(static_cast<uint8_t>(page(left).height + 1), children);
}

std::optional<Store::Split> Store::insert(Page& into, const Cell& cell) {
  if (into.height == 0) {  // the root, which has no neighbour
    const std::optional<size_t> place = insert_if_room(into, cell);
    return place ? add_cell(into, *place, cell) : std::nullopt;
  }
  const size_t i = into.route(cell.key);
  Page& child = page(writable_child(into, i));
  const size_t used = child.used;
  if (child.height == 0) {
    if (const std::optional<size_t> place = insert_if_room(child, cell))
      return insert_into_full(into, i, *place, cell);
  } else if (const std::optional<Split> split = insert(child, cell)) {
    return add_cell(into, i + 1, {split->separator, bytes_of(split->right)});
  }
  if (child.used < used && child.used < kSparseBytes && into.count > 1)
    merge_children(into, i == 0 ? 0 : i - 1);
  return std::nullopt;
}

// Without room it only removes the row that the cell replaces, and returns the cell's place.
std::optional<size_t> Store::insert_if_room(Page& leaf, const Cell& cell) {
  const auto [i, is_equal] = leaf.find(cell.key);
  if (is_equal) {
    const size_t room = leaf.cell(i).bytes();
    forget_row(leaf.cell(i));
    if (cell.bytes() <= room) {
      write_cell(leaf, leaf.place(i), cell);  // otherwise each update would compact a full leaf
      leaf.used = static_cast<uint16_t>(leaf.used - room + cell.bytes());
      return std::nullopt;
    }
    drop_cell(leaf, i);
  }
  if (leaf.used + kSlotBytes + cell.bytes() > Page::kRoom) return i;
  add_cell(leaf, i, cell);
  return std::nullopt;
}

// The leaf shares its rows evenly with its emptier neighbour, and splits only if that is full too.
// A key at its end may be one of many ascending ones, for which a split leaves it full.
std::optional<Store::Split> Store::insert_into_full(Page& parent, size_t child, size_t place,
                                                    const Cell& cell) {
  const auto leaf = [&](size_t i) -> Page& { return page(parent.cell(i).child()); };
  const auto split = [&] {
    const Split halves = add_cell(leaf(child), place, cell).value();
    return add_cell(parent, child + 1, {halves.separator, bytes_of(halves.right)});
  };
  if (parent.count == 1 || place == leaf(child).count) return split();
  const bool is_left =
      child == 0 || (child + 1 < parent.count && leaf(child + 1).used < leaf(child - 1).used);
  const size_t left = is_left ? child : child - 1;
  const size_t total = leaf(left).used + leaf(left + 1).used + kSlotBytes + cell.bytes();
  if (total + kSharedFreeBytesMin > 2 * Page::kRoom) return split();

  const Page first = leaf(left);
  const Page second = leaf(left + 1);
  std::vector<Cell> all;
  all.reserve(size_t{first.count} + second.count + 1);
  append_cells(first, &all);
  append_cells(second, &all);
  all.insert(all.begin() + static_cast<ptrdiff_t>(is_left ? place : first.count + place), cell);
  size_t kept = 0;
  size_t bytes = 0;
  for (; 2 * bytes + kSlotBytes + all[kept].bytes() < total; ++kept)
    bytes += kSlotBytes + all[kept].bytes();
  if (bytes > Page::kRoom || total - bytes > Page::kRoom) return split();
  fill_page(page(writable_child(parent, left)), std::span(all).first(kept));
  const Offset right = writable_child(parent, left + 1);
  fill_page(page(right), std::span(all).subspan(kept));
  return replace_key(parent, left + 1, {all[kept].key, bytes_of(right)});
}

// Of an inner page. Keys often have one size, and then the page need not be compacted.
std::optional<Store::Split> Store::replace_key(Page& in, size_t i, const Cell& cell) {
  if (cell.key.size() != in.key(i).size()) {
    drop_cell(in, i);
    return add_cell(in, i, cell);
  }
  share_prefix(in, cell.key);
  write_cell(in, in.place(i), cell);
  write_head(in, i);
  return std::nullopt;
}

std::optional<Store::Split> Store::add_cell(Page& to, size_t i, const Cell& cell) {
  if (fits_into_gap(to, cell)) {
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
  RCS_TRY(reserve(0));
  begin_change();
  root_ = writable(root_);
  remove(page(root_), key, 1);
  shrink_root();
  return Status::ok();
}

Status Store::erase_from(std::string_view key, size_t rows) {
  for (std::string first; rows > 0;) {
    const std::optional<Row> row = tree().first_from(key);
    if (!row) break;
    first = row->key;
    RCS_TRY(reserve(0));
    begin_change();
    root_ = writable(root_);
    const size_t removed = remove(page(root_), first, rows);
    shrink_root();
    changes_ += removed - 1;
    rows -= removed;
  }
  return Status::ok();
}

void Store::shrink_root() {
  while (root_ != 0 && page(root_).count <= (page(root_).height == 0 ? 0 : 1)) {
    const Offset old = root_;
    root_ = page(old).count == 0 ? 0 : page(old).cell(0).child();
    retire_page(old);
  }
}

void Store::forget_row(const Cell& cell) {
  const std::string_view value = value_of(*memory_, cell);
  --rows_;
  row_hashes_ -= row_hash(cell.key, value);
  row_bytes_ -= cell.key.size() + value.size();
  spaces_.remove(cell.key, value);
  if (cell.is_spilled) retire(block_of(cell.spill()));
}

// Removes the row with this key, and following ones of its leaf. Returns their number.
size_t Store::remove(Page& from, std::string_view key, size_t rows_max) {
  if (from.height == 0) {
    const size_t first = from.lower_bound(key);
    const size_t rows = std::min<size_t>(rows_max, from.count - first);
    for (size_t row = first + rows; row-- > first;) {
      forget_row(from.cell(row));
      drop_cell(from, row);
    }
    return rows;
  }
  const size_t i = from.route(key);
  const Offset child = writable_child(from, i);
  const size_t rows = remove(page(child), key, rows_max);
  if (page(child).count == 0) {
    retire_page(child);
    drop_cell(from, i);
  } else if (page(child).used < kSparseBytes && from.count > 1) {
    merge_children(from, i == 0 ? 0 : i - 1);
  }
  return rows;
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
  overwrite_value(parent, parent.cell(left), merged);
  drop_cell(parent, left + 1);
  for (const Offset offset : offsets) retire_page(offset);
}

}  // namespace raftcs::store
