// store.cpp: see store.hpp.
#include "table_store/store.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/check.hpp"
#include "table_store/digest.hpp"
#include "table_store/long_read.hpp"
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

// A leaf that lacks room for a cell gives cells to a neighbour, until both are about equally full.
struct Sharing {
  Page& from;
  size_t place;  // of the cell, as if `from` had it
  const Cell& cell;
  bool is_to_right;

  // They may include the new cell. 0: the leaf must split.
  size_t cells_to_move(const Page& to) const {
    const size_t total = from.used + to.used + kSlotBytes + cell.bytes();
    if (total + kSharedFreeBytesMin > 2 * Page::kRoom) return 0;
    for (size_t cells = 0, used = to.used;; ++cells) {
      const size_t i = is_to_right ? from.count - cells : cells;
      const size_t bytes = kSlotBytes + (i == place ? cell : from.cell(i - (i > place))).bytes();
      if (2 * used + bytes >= total) return std::max(used, total - used) <= Page::kRoom ? cells : 0;
      used += bytes;
    }
  }

  void move(size_t cells, Page& to) const {
    const size_t count = from.count + 1u;
    for (size_t n = 0; n < cells; ++n) {
      const size_t i = is_to_right ? count - 1 - n : n;
      insert_cell(to, is_to_right ? 0 : to.count, i == place ? cell : from.cell(i - (i > place)));
    }
    const bool has_moved_cell = is_to_right ? place >= count - cells : place < cells;
    for (size_t n = has_moved_cell ? 1 : 0; n < cells; ++n)
      drop_cell(from, is_to_right ? from.count - 1u : 0);
    if (!has_moved_cell) insert_cell(from, is_to_right ? place : place - cells, cell);
  }
};

}  // namespace

void WriteSizes::add(size_t key_bytes, size_t value_bytes) {
  ++rows;
  if (is_spilled(key_bytes, value_bytes))
    run_bytes += Allocator::run_bytes_for(sizeof(uint64_t) + value_bytes);
}

Store::Store(std::shared_ptr<Memory> memory, Content content)
    : memory_(std::move(memory)),
      frames_(std::make_unique<Frames>(*memory_)),
      allocator_(std::make_unique<Allocator>(*frames_)),
      long_reads_(std::make_shared<LongReads>()),
      content_(content),
      key_bytes_max_(kKeyBytesMax + (content == Content::saved_rows ? SavedRows::kKindBytes : 0)) {}

Result<std::unique_ptr<Store>> Store::create(Content content) {
  RCS_ASSIGN(memory, Memory::create(content));
  return std::unique_ptr<Store>(new Store(std::move(memory), content));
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

// Pins keep the old memory, and long reads until they advance. A failure changes nothing.
Status Store::rebuild() {
  RCS_ASSIGN(fresh, create(content_));
  Status status;
  tree().for_each([&, &to = *fresh](const Row& row) {
    status = to.append(row.key, row.value);
    return status.is_ok();
  });
  RCS_TRY(status);
  fresh->set_head(head_);
  if (fresh->digest() != digest()) return {RAFTCS_ERR_CORRUPT, "the tables are corrupt in memory"};
  fresh->long_reads_ = long_reads_;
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
  version->number = version_;
  version->long_reads = long_reads_;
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
  RCS_CHECK(key.size() <= key_bytes_max_ && value.size() <= kValueBytesMax);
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
  if (!has_room(*last, cell) || !is_before(last->key(last->count - 1), key)) return put(key, value);
  begin_change();
  count_row(key, value);
  insert_cell(*last, last->count, cell);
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
    return add_split(into, i + 1, *split);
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
  if (!has_room(leaf, cell)) return i;
  insert_cell(leaf, i, cell);
  return std::nullopt;
}

// The leaf shares its rows with its emptier neighbour, and splits only if that is full too. A key
// at its end may be one of many ascending ones, for which a split leaves it full.
std::optional<Store::Split> Store::insert_into_full(Page& parent, size_t child, size_t place,
                                                    const Cell& cell) {
  const auto leaf = [&](size_t i) -> Page& { return page(parent.cell(i).child()); };
  Page& full = leaf(child);
  if (parent.count > 1 && place < full.count) {
    const bool is_to_right =
        child == 0 || (child + 1 < parent.count && leaf(child + 1).used < leaf(child - 1).used);
    const size_t neighbour = is_to_right ? child + 1 : child - 1;
    const Sharing sharing{.from = full, .place = place, .cell = cell, .is_to_right = is_to_right};
    if (const size_t cells = sharing.cells_to_move(leaf(neighbour))) {
      sharing.move(cells, page(writable_child(parent, neighbour)));
      const size_t right = std::max(child, neighbour);
      const Offset offset = parent.cell(right).child();
      return replace_key(parent, right, {page(offset).key(0), bytes_of(offset)});
    }
  }
  return add_split(parent, child + 1, add_cell(full, place, cell).value());
}

// Ascending keys leave full inner pages too. With long keys those take much of the memory.
std::optional<Store::Split> Store::add_split(Page& parent, size_t i, const Split& split) {
  const Cell cell{split.separator, bytes_of(split.right)};
  if (!split.is_ascending || i < parent.count || has_room(parent, cell))
    return add_cell(parent, i, cell);
  const Cell first{{}, cell.value};
  return Split{split.separator, new_page(parent.height, {&first, 1}), true};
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
  if (has_room(to, cell)) {
    insert_cell(to, i, cell);
    return std::nullopt;
  }
  // Ascending keys leave full leaves. The lowest possible separator sends all later keys of this
  // gap to the new leaf.
  if (to.height == 0 && i == to.count)
    return Split{std::string(to.key(i - 1)) + '\0', new_page(0, {&cell, 1}), true};
  const size_t total = to.used + kSlotBytes + cell.bytes();
  const Page before = to;
  std::vector<Cell> all;
  all.reserve(before.count + 1);
  append_cells(before, &all);
  all.insert(all.begin() + static_cast<ptrdiff_t>(i), cell);
  size_t kept = 0;
  for (size_t bytes = 0; kept + 1 < all.size() && 2 * bytes < total; ++kept)
    bytes += kSlotBytes + all[kept].bytes();
  fill_page(to, std::span(all).first(kept));
  std::string separator(all[kept].key);
  if (to.height > 0) all[kept].key = {};  // it is ignored
  return Split{std::move(separator), new_page(to.height, std::span(all).subspan(kept))};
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
