// backlog.hpp: a service's log entries since its latest checkpoint, and how far the current
// instance has applied them. The payloads are shared with the node's state.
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
    raft::Entry entry;
    Mono since;
  };

  void add(const raft::Entry& entry, Mono now) {
    items_.push_back({entry, now});
    bytes_ += entry.payload.size();
    last_ = std::max(last_, entry.index);
    last_at_ = now;
    if (!uses_library(entry)) return;
    last_command_ = entry.index;
    last_command_at_ = now;
  }
  void applied_through(Index index) {
    applied_ = std::max(applied_, index);
    while (next() != nullptr && next()->entry.index <= applied_) ++applied_items_;
  }
  void drop_through(Index checkpoint) {
    applied_through(checkpoint);
    last_ = std::max(last_, checkpoint);
    for (; !items_.empty() && items_.front().entry.index <= checkpoint; items_.pop_front()) {
      bytes_ -= items_.front().entry.payload.size();
      --applied_items_;
    }
  }
  void skip_commands(Index index) {
    for (Item& item : items_) {
      if (item.entry.index != index) continue;
      bytes_ -= item.entry.payload.size();
      item.entry.payload = rsm::without_commands(item.entry.payload);
      bytes_ += item.entry.payload.size();
    }
  }
  // Returns the entries that a new instance has to replay.
  std::vector<raft::Entry> rewind(Index checkpoint, Mono now) {
    applied_ = checkpoint;
    applied_items_ = 0;
    std::vector<raft::Entry> entries;
    entries.reserve(items_.size());
    for (Item& item : items_) {
      item.since = now;
      entries.push_back(item.entry);
    }
    return entries;
  }

  const Item* next() const { return lag() == 0 ? nullptr : &items_[applied_items_]; }
  size_t lag() const { return items_.size() - applied_items_; }
  uint64_t bytes() const { return bytes_; }
  uint64_t memory_bytes() const { return bytes_ + kItemBytes * items_.size(); }
  Index applied() const { return applied_; }
  Index last() const { return last_; }
  Mono last_at() const { return last_at_; }
  Index last_command() const { return last_command_; }  // not session events or timers
  Mono last_command_at() const { return last_command_at_; }
  Index first_command_after(Index index) const {  // 0: none
    for (const Item& item : items_)
      if (item.entry.index > index && uses_library(item.entry)) return item.entry.index;
    return {};
  }
  Index last_command_before(Index index) const {  // 0: the checkpoint has them all
    auto item = std::partition_point(items_.begin(), items_.end(), [index](const Item& each) {
      return each.entry.index < index;
    });
    while (item != items_.begin())
      if (uses_library((--item)->entry)) return item->entry.index;
    return {};
  }

 private:
  static constexpr uint64_t kItemBytes = 256;  // about what the node keeps with each entry

  std::deque<Item> items_;
  size_t applied_items_ = 0;
  uint64_t bytes_ = 0;
  Index applied_, last_, last_command_;
  Mono last_at_, last_command_at_;
};

}  // namespace raftcs::server
