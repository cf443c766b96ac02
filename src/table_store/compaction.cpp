// compaction.cpp: the part of Store that makes its memory follow its data.
//
// A compaction passes over each level of the tree in key order, from the leaves up. It fills each
// page from the next one, also across parents, and moves the values of each leaf to lower slabs.
//
// Afterwards a page lacks at most one cell, so leaves take at most 1.36 times their cells, and
// inner pages have at least four children. The tree then takes at most 1.82 times its cells, and a
// block 1.25 times its value. A store is compacted above 1.5 times its data, but only once it is
// well above what its last compaction reached. So the work is proportional to the changes that
// caused it.
#include <algorithm>

#include "table_store/page_edit.hpp"
#include "table_store/store.hpp"

namespace raftcs::store {
namespace {

constexpr uint64_t kCompactedBytesPerStep = 1 << 20;
// With long keys, a change can waste a page, and a step passes many full pages to regain one.
constexpr uint64_t kCompactedBytesPerChange = 32 * kPageBytes;
constexpr uint64_t kPacedStepBytesMax = 256 << 20;  // and a quarter of the data
constexpr size_t kBlocksReleasedPerStep = 4096;
constexpr uint64_t kUsefulSpareBytes = 12 << 20;  // or a quarter of the data
constexpr uint64_t kRegrowthPercent = 15;         // of the data, between two compactions

// Moves as many cells as fit to the preceding page. `separator` is the key between the two pages.
void move_cells(Page& from, Page& to, std::string_view separator) {
  const Page left = to;
  const Page right = from;
  std::vector<Cell> all;
  all.reserve(size_t{left.count} + right.count);
  append_cells(left, &all);
  append_cells(right, &all);
  if (left.height > 0) {
    all.front().key = {};  // it is ignored
    all[left.count].key = separator;
  }
  size_t kept = 0;
  for (size_t bytes = 0; kept < all.size(); ++kept) {
    bytes += Page::kSlotBytes + all[kept].bytes();
    if (bytes > Page::kRoom) break;
  }
  fill_page(to, std::span(all).first(kept));
  if (kept == left.count) return;
  fill_page(from, std::span(all).subspan(kept));
}

}  // namespace

// The bound for a store whose present memory is the least that this data can take.
uint64_t Store::bound_percent_for(uint64_t of_data_bytes) const {
  const uint64_t percent = 100 * unpinned_bytes() / std::max<uint64_t>(of_data_bytes, 1);
  return std::clamp(percent + kRegrowthPercent, kBoundPercentMin, kBoundPercentMax);
}

// Half of the slack is for partly used slabs and pages, and half for spare frames.
bool Store::is_sparse() const { return unpinned_bytes() > bound_bytes() + kSettledSlackBytes / 2; }

bool Store::is_very_sparse() const {
  return unpinned_bytes() > data_bytes() * kBoundPercentMax / 100 + kSettledSlackBytes / 2;
}

// The pins keep the pages that a step replaces, so its size is limited.
uint64_t Store::step_bytes() const {
  if (!is_very_sparse()) return kCompactedBytesPerStep;
  const uint64_t owed_bytes = (changes_ - compaction_->changes) * kCompactedBytesPerChange;
  return std::max(kCompactedBytesPerStep,
                  std::min({owed_bytes, data_bytes() / 4, kPacedStepBytesMax}));
}

uint64_t Store::spare_bytes_max() const {
  const uint64_t room_bytes = bound_bytes() - std::min(bound_bytes(), unpinned_bytes());
  const uint64_t useful_bytes = std::max(kUsefulSpareBytes, data_bytes() / 4);
  return kSettledSlackBytes / 2 + std::min(room_bytes, useful_bytes);
}

bool Store::may_need_trim() const {
  return has_old_pins() || has_long_reads() || compaction_ || rows_ == 0 || is_sparse() ||
         frames_->needs_trim(spare_bytes_max());
}

bool Store::trim() {
  if (release_pins(kBlocksReleasedPerStep)) return true;
  if (compaction_ || rows_ == 0 || is_sparse()) allocator_->flush();
  if (!compaction_ && is_sparse() && changes_ != changes_compacted_) {
    compaction_ =
        Compaction{.pins_from = version_, .data_bytes = data_bytes(), .changes = changes_};
    changes_compacted_ = changes_;
    unchanged_.reset();
  }
  const bool has_compacted = compact();
  return frames_->trim(spare_bytes_max()) || has_compacted;
}

void Store::keep_pace() {
  if (!is_very_sparse()) return;
  release_pins(SIZE_MAX);
  trim();
}

// Each step waits until the blocks that the previous one replaced are free. Otherwise compacting
// under a long-lived pin would copy the whole store.
bool Store::compact() {
  if (!compaction_) return false;
  if (!pins_.empty() && pins_.front().version < compaction_->pins_from) return false;
  compaction_->pins_from = version_;
  const uint64_t bytes_max = step_bytes();
  compaction_->changes = changes_;
  for (uint64_t bytes = 0; bytes < bytes_max;) {
    const bool is_done = root_ == 0 || page(root_).height < compaction_->height;
    // Rows that were deleted meanwhile have left gaps, which another compaction can close.
    if (is_done)
      bound_percent_ = bound_percent_for(std::max(data_bytes(), compaction_->data_bytes));
    // Without room for copies it gives up, and starts again after the next change.
    if (is_done || !frames_->reserve(0, kChangeBytesMax).is_ok()) {
      compaction_.reset();
      break;
    }
    unchanged_.reset();
    bytes += compact_page(*compaction_);
  }
  return true;
}

// Returns about how many bytes it has copied.
uint64_t Store::compact_page(Compaction& at) {
  root_ = writable(root_);
  std::vector<PathStep> path;
  Page* target = &page(root_);
  while (target->height > at.height) {
    const size_t i = target->route(at.key);
    path.push_back({.page = target, .child = i});
    target = &page(writable_child(*target, i));
  }
  while (!path.empty() && path.back().child + 1 == path.back().page->count) path.pop_back();
  if (path.empty()) {  // the last page of its level
    ++at.height;
    at.key.clear();
    return kPageBytes + move_values_down(*target);
  }

  // The path now ends at the common ancestor of the target and the next page.
  Page& ancestor = *path.back().page;
  const size_t i = path.back().child + 1;
  const Offset next = writable_child(ancestor, i);
  std::string separator(ancestor.key(i));
  const bool is_full = fill_from(page(next), *target, &separator);
  drop_cell(ancestor, i);
  if (page(next).count == 0)
    retire_page(next);
  else
    add_child(path, {.separator = separator, .right = next});
  uint64_t bytes = 2 * kPageBytes;
  if (is_full) {
    at.key = std::move(separator);
    bytes += move_values_down(*target);
  }
  shrink_root();
  return bytes;
}

// Fills `to` from the first page of its height below `subtree`, and updates the key that separates
// them. Returns true if cells remain in that page.
bool Store::fill_from(Page& subtree, Page& to, std::string* separator) {
  const size_t count = subtree.count;
  bool is_full = false;
  if (subtree.height == to.height) {
    move_cells(subtree, to, *separator);
    is_full = subtree.count > 0;
  } else {
    const Offset child = writable_child(subtree, 0);
    is_full = fill_from(page(child), to, separator);
    if (page(child).count == 0) {
      retire_page(child);
      drop_cell(subtree, 0);
    }
  }
  if (subtree.count > 0 && subtree.count < count) *separator = subtree.key(0);
  return is_full;
}

// Adds a child after the one at which the path ends.
void Store::add_child(std::span<const PathStep> path, Split child) {
  for (size_t i = path.size(); i-- > 0;) {
    std::optional<Split> split =
        add_cell(*path[i].page, path[i].child + 1, {child.separator, bytes_of(child.right)});
    if (!split) return;
    child = std::move(*split);
  }
  grow_root(child);
}

uint64_t Store::move_values_down(Page& of) {
  uint64_t moved_bytes = 0;
  for (size_t i = 0; i < of.count; ++i) {
    const Cell cell = of.cell(i);
    if (!cell.is_spilled) continue;
    const Block old = block_of(cell.spill());
    const Offset lower = allocator_->allocate_below(old.offset, old.bytes);
    if (lower == 0) continue;
    overwrite_value(of, cell, write_spill(lower, value_of(*memory_, cell)));
    retire(old);
    moved_bytes += old.bytes;
  }
  return moved_bytes;
}

}  // namespace raftcs::store
