// store.hpp: the replicated state of a table service: a copy-on-write B+tree in shared memory.
//
// A reader pins a version, which then never changes. The writer copies a page only if a pinned
// version contains it. A replaced block is freed as soon as no pinned version contains it, so a
// long-lived pin costs at most one copy of the state.
//
// Threads: one writer. A Version may be read and destroyed on any thread, also after the Store.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "store/layout.hpp"
#include "store/tree.hpp"

namespace raftcs::store {

// The bytes of keys and values in each key space.
class SpaceBytes {
 public:
  uint64_t of(Space space) const {
    const auto i = static_cast<size_t>(space);
    return i < bytes_.size() ? bytes_[i] : 0;
  }
  uint64_t& of_key(std::string_view key) {
    const size_t i = number_in(key.substr(0, kSpaceBytes));
    if (i >= bytes_.size()) bytes_.resize(i + 1);
    return bytes_[i];
  }

 private:
  std::vector<uint64_t> bytes_;
};

struct Version {
  ~Version() { is_released->store(true, std::memory_order_release); }
  Tree tree() const { return {*memory, root}; }
  uint64_t space_bytes(Space space) const { return spaces.of(space); }

  std::shared_ptr<const Memory> memory;
  size_t segments = 0;  // that a reader must map
  Offset root = 0;
  uint64_t head = 0;
  uint64_t bytes = 0;  // of keys and values
  SpaceBytes spaces;
  std::shared_ptr<std::atomic<bool>> is_released;
};

class Store {
 public:
  static Result<std::unique_ptr<Store>> create();

  // Requires: sizes within kKeyBytesMax and kValueBytesMax. A failure changes nothing.
  Status put(std::string_view key, std::string_view value);
  Status erase(std::string_view key);

  // The number of the last transaction that was accepted.
  uint64_t head() const { return head_; }
  void set_head(uint64_t number);

  Tree tree() const { return {*memory_, root_}; }  // valid until the next change
  std::shared_ptr<const Version> pin();
  // One short step of returning unused memory to the system. True: there is more.
  bool trim();
  uint64_t digest() const;  // of the rows and the head, in constant time
  uint64_t memory_bytes() const { return allocator_.used_bytes(); }
  uint64_t space_bytes(Space space) const { return spaces_.of(space); }

 private:
  struct Block {
    Offset offset;
    uint64_t bytes;
  };
  struct Pin {
    uint64_t version;
    std::shared_ptr<std::atomic<bool>> is_released;
    std::vector<Block> retired;  // no later pin contains them
  };
  struct Split {
    std::string separator;
    Offset right;
  };

  explicit Store(std::shared_ptr<Memory> memory)
      : memory_(std::move(memory)), allocator_(*memory_) {}
  Page& page(Offset offset) const { return *reinterpret_cast<Page*>(memory_->at(offset)); }
  Status begin_change();
  void release_pins();
  void retire(Block block, size_t pins);
  Offset new_page(uint8_t height, std::span<const Cell> cells);
  Offset writable(Offset offset);
  Offset writable_child(Page& parent, size_t i);
  void forget_row(const Cell& cell);
  std::optional<Split> add_cell(Page& to, size_t i, const Cell& cell);
  std::optional<Split> insert(Page& into, const Cell& cell);
  void remove(Page& from, std::string_view key);
  void merge_children(Page& parent, size_t left);

  const std::shared_ptr<Memory> memory_;
  Allocator allocator_;
  Offset root_ = 0;
  uint64_t head_ = 0;
  uint64_t row_hashes_ = 0, row_bytes_ = 0;  // sums over all rows
  SpaceBytes spaces_;
  uint64_t version_ = 1;                    // above that of every pin
  std::vector<Pin> pins_;                   // oldest first
  std::weak_ptr<const Version> unchanged_;  // the latest pin, until the next change
};

}  // namespace raftcs::store
