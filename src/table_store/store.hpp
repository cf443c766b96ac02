// store.hpp: the replicated state of a table service: a copy-on-write B+tree in shared memory.
//
// A reader pins a version, which then never changes. The writer copies a page only if a pinned
// version contains it. A replaced block is freed as soon as no pinned version contains it, so a
// long-lived pin costs at most one copy of the state. A LongRead usually costs far less.
//
// Threads: one writer. A Version may be read and destroyed on any thread, also after the Store.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "table_store/allocator.hpp"
#include "table_store/layout.hpp"
#include "table_store/tree.hpp"

namespace raftcs::store {

// A store's data is its keys and values, and this for each row: its slot and its two sizes.
constexpr uint64_t kRowOverheadBytes = 10;
// Without old pins, trim() brings a store's memory down to 1.5 times its data plus this. If its
// rows do not pack so well, as with long keys, the factor is at most 2.
constexpr uint64_t kSettledSlackBytes = 8 << 20;

// The size of each key space.
class SpaceBytes {
 public:
  uint64_t of(Space space) const { return size_of(space).bytes; }  // of its keys and values
  uint64_t data_bytes_of(Space space) const {
    return size_of(space).bytes + kRowOverheadBytes * size_of(space).rows;
  }
  void add(std::string_view key, std::string_view value) {
    const size_t i = number_in(key.substr(0, kSpaceBytes));
    if (i >= sizes_.size()) sizes_.resize(i + 1);
    sizes_[i].bytes += key.size() + value.size();
    ++sizes_[i].rows;
  }
  void remove(std::string_view key, std::string_view value) {  // Requires: it was added.
    Size& size = sizes_[number_in(key.substr(0, kSpaceBytes))];
    size.bytes -= key.size() + value.size();
    --size.rows;
  }

 private:
  struct Size {
    uint64_t bytes = 0, rows = 0;
  };
  Size size_of(Space space) const {
    const auto i = static_cast<size_t>(space);
    return i < sizes_.size() ? sizes_[i] : Size();
  }

  std::vector<Size> sizes_;
};

class LongReads;

// What the writer and the readers of a version share.
struct PinState {
  std::atomic<bool> is_released{false};
  std::atomic<uint64_t> kept_bytes{0}, free_bytes{0};  // only the writer changes these
};

struct Version {
  ~Version() { state->is_released.store(true, std::memory_order_release); }
  Tree tree() const { return {*memory, root}; }
  uint64_t space_bytes(Space space) const { return spaces.of(space); }
  uint64_t data_bytes() const { return bytes + kRowOverheadBytes * rows; }  // equal on all members
  // What the whole store takes on this member now, with all its versions. It is a system call.
  uint64_t resident_bytes() const { return memory->resident_bytes(); }
  // Of its blocks that have been replaced, and that no later pinned version contains.
  uint64_t kept_bytes() const { return state->kept_bytes.load(std::memory_order_relaxed); }
  // In the store's segments. It follows the writer, also within a large transaction.
  uint64_t free_bytes() const { return state->free_bytes.load(std::memory_order_relaxed); }

  std::shared_ptr<const Memory> memory;
  size_t segments = 0;  // that a reader must map
  Offset root = 0;
  uint64_t head = 0;
  uint64_t bytes = 0;  // of keys and values
  uint64_t rows = 0;
  uint64_t digest = 0;
  SpaceBytes spaces;
  std::shared_ptr<PinState> state;
  uint64_t number = 0;  // a later version in the same memory has a higher one
  std::weak_ptr<LongReads> long_reads;
};

// What some changes need at most.
struct WriteSizes {
  uint64_t rows = 0;
  uint64_t run_bytes = 0;  // for the values that do not fit into a page

  void add(std::string_view key, std::optional<std::string_view> value) {
    add(key.size(), value ? value->size() : 0);
  }
  void add(size_t key_bytes, size_t value_bytes);
};

class Store {
 public:
  static Result<std::unique_ptr<Store>> create(Content content = Content::tables);

  // Requires: sizes within kKeyBytesMax, plus the kind of a saved row, and kValueBytesMax. A
  // failure changes nothing.
  Status put(std::string_view key, std::string_view value);
  // The same as put(), but quicker if the key is above all others and no version is pinned.
  Status append(std::string_view key, std::string_view value);
  Status erase(std::string_view key);
  // Erases the first `rows` rows from `key` on, with one search for each leaf. It may fail part
  // way.
  Status erase_from(std::string_view key, size_t rows);
  // True if these changes cannot fail, and need no slow work such as a rebuild.
  bool can_write_quickly(const WriteSizes& sizes) const;

  // The number of the last transaction that was accepted.
  uint64_t head() const { return head_; }
  void set_head(uint64_t number);

  Tree tree() const { return {*memory_, root_}; }  // valid until the next change
  std::shared_ptr<const Version> pin();
  // Notices released pins, so that the next changes copy no page for them.
  void collect_pins();
  // Moves each LongRead that keeps more than this, or delays a compaction, to the current version.
  // It takes about as long as the changes that it passes.
  void advance_long_reads(uint64_t kept_bytes_max);
  bool has_long_reads() const;  // until advance_long_reads() has noticed their end
  // One short step of compacting the store and returning unused memory to the system. It counts as
  // a change for tree() and pin(). False: there is no more to do until a change or a pin's release.
  bool trim();
  // A step of trim() if the store takes over twice its data. It is then as long as the changes
  // since the last step require, so call this after each batch of changes, before pin().
  void keep_pace();
  bool may_need_trim() const;  // or advance_long_reads(); now, or once pins are released
  // Whether trim() may have more to do once pins are released.
  bool has_old_pins() const { return pins_.size() > (is_pinned() ? 1u : 0u); }
  bool is_pinned() const { return !unchanged_.expired(); }  // in its current version
  uint64_t digest() const;  // of the rows and the head, in constant time
  uint64_t data_bytes() const { return row_bytes_ + kRowOverheadBytes * rows_; }
  uint64_t memory_bytes() const { return frames_->taken_bytes(); }  // without spare frames
  uint64_t space_bytes(Space space) const { return spaces_.of(space); }
  uint64_t space_data_bytes(Space space) const { return spaces_.data_bytes_of(space); }
  uint64_t rows() const { return rows_; }

 private:
  // One change takes up to three pages for each level of the tree.
  static constexpr uint64_t kChangeBytesMax = 128 * kPageBytes;
  static constexpr uint64_t kBoundPercentMin = 150, kBoundPercentMax = 200;

  struct Block {
    Offset offset;
    uint32_t bytes;
    bool is_page;
  };
  struct Pin {
    uint64_t version;
    std::shared_ptr<PinState> state;
    std::vector<Block> retired;  // no later pin contains them
  };
  struct Split {
    std::string separator;
    Offset right;
    bool is_ascending = false;  // the right page has only what was added
  };
  struct PathStep {
    Page* page;
    size_t child;
  };
  struct Compaction {
    uint8_t height = 0;       // of the page to fill next
    std::string key{};        // that leads to this page
    uint64_t pins_from = 0;   // the next step waits for the pins of lower versions
    uint64_t data_bytes = 0;  // when it began
    uint64_t changes = 0;     // of the store, at the last step
  };

  Store(std::shared_ptr<Memory> memory, Content content);
  Page& page(Offset offset) const { return *reinterpret_cast<Page*>(memory_->at(offset)); }
  static Block block_of(const Spill& spill) {
    return {spill.offset, static_cast<uint32_t>(sizeof(uint64_t) + spill.size), false};
  }
  Status reserve(uint64_t run_bytes);
  Status rebuild();
  void begin_change();
  bool release_pins(size_t budget);
  void retire(Block block);
  void retire_page(Offset offset) { retire({offset, kPageBytes, true}); }
  void keep_or_free(Block block, size_t pins);
  Spill write_spill(Offset offset, std::string_view value);
  Offset new_page(uint8_t height, std::span<const Cell> cells);
  Offset writable(Offset offset);
  Offset writable_child(Page& parent, size_t i);
  void count_row(std::string_view key, std::string_view value);
  void forget_row(const Cell& cell);
  std::optional<Split> add_cell(Page& to, size_t i, const Cell& cell);
  std::optional<Split> insert(Page& into, const Cell& cell);
  std::optional<size_t> insert_if_room(Page& leaf, const Cell& cell);
  std::optional<Split> insert_into_full(Page& parent, size_t child, size_t place, const Cell& cell);
  std::optional<Split> add_split(Page& parent, size_t i, const Split& split);
  std::optional<Split> replace_key(Page& in, size_t i, const Cell& cell);
  size_t remove(Page& from, std::string_view key, size_t rows_max);
  void merge_children(Page& parent, size_t left);
  void grow_root(const Split& split);
  void shrink_root();

  // In compaction.cpp.
  uint64_t unpinned_bytes() const { return frames_->taken_bytes() - retired_bytes_; }
  uint64_t bound_bytes() const { return data_bytes() * bound_percent_ / 100; }
  uint64_t bound_percent_for(uint64_t of_data_bytes) const;
  bool is_sparse() const;
  bool is_very_sparse() const;
  uint64_t spare_bytes_max() const;
  uint64_t step_bytes() const;
  bool compact();
  uint64_t compact_page(Compaction& at);
  bool fill_from(Page& subtree, Page& to, std::string* separator);
  void add_child(std::span<const PathStep> path, Split child);
  uint64_t move_values_down(Page& of);

  std::shared_ptr<Memory> memory_;
  std::unique_ptr<Frames> frames_;
  std::unique_ptr<Allocator> allocator_;
  std::shared_ptr<LongReads> long_reads_;
  Content content_;
  size_t key_bytes_max_;
  Offset root_ = 0;
  uint64_t head_ = 0;
  uint64_t row_hashes_ = 0, row_bytes_ = 0;  // sums over all rows
  uint64_t rows_ = 0;
  uint64_t longest_spill_bytes_ = 0;  // that it has ever held
  SpaceBytes spaces_;
  uint64_t version_ = 1;                       // above that of every pin
  std::vector<Pin> pins_;                      // oldest first
  std::weak_ptr<const Version> unchanged_;     // the latest pin, until the next change
  uint64_t retired_bytes_ = 0;                 // of the blocks that only pins contain
  size_t newly_retired_ = 0;                   // blocks, since the last call of pin()
  uint64_t changes_ = 0;                       // of rows
  uint64_t changes_compacted_ = 0;             // when the latest compaction began
  std::optional<Compaction> compaction_;       // in progress
  uint64_t bound_percent_ = kBoundPercentMin;  // of the data; a compaction begins above it
};

}  // namespace raftcs::store
