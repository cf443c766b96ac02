// backlog.hpp: a service's log entries since its latest checkpoint, and how far the current
// instance has applied them. The payloads are shared with the node's state, and may be on disk
// (lanes/backlog_files.hpp).
#pragma once

#include <algorithm>
#include <deque>
#include <vector>

#include "rsm/machine.hpp"
#include "server/core/library_record.hpp"

namespace raftcs::server {

class Backlog {
 public:
  struct Item {
    rsm::BacklogEntry entry;
    Mono since;
  };

  void add(const rsm::BacklogEntry& entry, Mono now) {
    items_.push_back({entry, now});
    bytes_ += entry.bytes();
    resident_bytes_ += entry.payload.size();
    last_ = std::max(last_, entry.index);
    last_at_ = now;
    if (!has_commands(entry)) return;
    last_command_ = entry.index;
    last_command_at_ = now;
  }
  void applied_through(Index index) {
    applied_ = std::max(applied_, index);
    while (next() != nullptr && next()->entry.index <= applied_)
      applied_bytes_ += items_[applied_items_++].entry.bytes();
  }
  void drop_through(Index checkpoint) {
    applied_through(checkpoint);
    last_ = std::max(last_, checkpoint);
    for (; !items_.empty() && items_.front().entry.index <= checkpoint; items_.pop_front()) {
      const rsm::BacklogEntry& entry = items_.front().entry;
      bytes_ -= entry.bytes();
      applied_bytes_ -= entry.bytes();
      resident_bytes_ -= entry.payload.size();
      --applied_items_;
    }
  }
  void skip_commands(Index index) {
    for (size_t i = 0; i < items_.size(); ++i) {
      rsm::BacklogEntry& entry = items_[i].entry;
      if (entry.index != index) continue;
      const rsm::BacklogEntry whole = entry;
      entry.skip_commands();
      bytes_ -= whole.bytes() - entry.bytes();
      resident_bytes_ -= whole.payload.size() - entry.payload.size();
      if (i < applied_items_) applied_bytes_ -= whole.bytes() - entry.bytes();
    }
  }
  // Returns the entries that a new instance has to replay.
  std::vector<rsm::BacklogEntry> rewind(Index checkpoint, Mono now) {
    applied_ = checkpoint;
    applied_items_ = 0;
    applied_bytes_ = 0;
    std::vector<rsm::BacklogEntry> entries;
    entries.reserve(items_.size());
    for (Item& item : items_) {
      item.since = now;
      entries.push_back(item.entry);
    }
    return entries;
  }

  const Item* next() const { return lag() == 0 ? nullptr : &items_[applied_items_]; }
  size_t lag() const { return items_.size() - applied_items_; }
  size_t size() const { return items_.size(); }
  uint64_t bytes() const { return bytes_; }                    // of the payloads
  uint64_t resident_bytes() const { return resident_bytes_; }  // the part that is not on disk
  uint64_t unapplied_bytes() const { return bytes_ - applied_bytes_; }
  uint64_t memory_bytes() const { return resident_bytes_ + kItemBytes * items_.size(); }
  Index applied() const { return applied_; }
  Index last() const { return last_; }
  Mono last_at() const { return last_at_; }
  Index last_command() const { return last_command_; }  // not session events or timers
  Mono last_command_at() const { return last_command_at_; }
  Index first_command_after(Index index) const {  // 0: none
    for (const Item& item : items_)
      if (item.entry.index > index && has_commands(item.entry)) return item.entry.index;
    return {};
  }
  Index last_command_before(Index index) const {  // 0: the checkpoint has them all
    auto item = std::partition_point(items_.begin(), items_.end(), [index](const Item& each) {
      return each.entry.index < index;
    });
    while (item != items_.begin())
      if (has_commands((--item)->entry)) return item->entry.index;
    return {};
  }

 private:
  static constexpr uint64_t kItemBytes = 256;  // about what the node keeps with each entry

  static bool has_commands(const rsm::BacklogEntry& entry) {
    return entry.stored != nullptr || uses_library(entry);
  }

  std::deque<Item> items_;
  size_t applied_items_ = 0;
  uint64_t bytes_ = 0, resident_bytes_ = 0, applied_bytes_ = 0;
  Index applied_, last_, last_command_;
  Mono last_at_, last_command_at_;
};

}  // namespace raftcs::server
