// long_read.hpp: reads one state of a store for a long time, without keeping its old pages.
//
// It begins as a pin. Once that pin keeps too much, the store's writer advances it: it saves the
// rows that differ in the newest version, and moves the pin there (Store::advance_long_reads). The
// reader takes no part, so it may be stalled.
//
// Threads: a LongRead may be begun, read and destroyed on any thread, also after the Store. It
// never waits for an advance.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "table_store/old_tree.hpp"
#include "table_store/store.hpp"

namespace raftcs::store {

// Pins what it reads, so keep it only briefly.
struct ReadView {
  SavedRows saved_rows() const { return saved ? SavedRows(saved->tree()) : SavedRows(); }
  OldTree tree() const { return {newer->tree(), saved_rows()}; }

  std::shared_ptr<const Version> newer;
  std::shared_ptr<const Version> saved{};  // null: `newer` is the state itself
};

class LongRead {
 public:
  static std::shared_ptr<LongRead> begin(std::shared_ptr<const Version> state);

  uint64_t head() const { return head_; }
  uint64_t digest() const { return digest_; }
  ReadView view() const;
  // Later views may have wrong rows below this key. Requires: it is not below an earlier one.
  void forget_before(std::string key);

 private:
  friend class LongReads;

  explicit LongRead(std::shared_ptr<const Version> state)
      : head_(state->head), digest_(state->digest), view_{.newer = std::move(state)} {}
  Status advance(std::shared_ptr<const Version> newest, Store& saved);
  bool has_forgotten_rows() const;  // among the saved ones

  const uint64_t head_, digest_;
  mutable std::mutex mutex_;  // for the rest
  ReadView view_;
  std::string needed_from_;
};

// The long reads of one store. Only add() may be called by another thread than the writer.
class LongReads {
 public:
  using IsDue = std::function<bool(const Version& pinned)>;

  void add(std::weak_ptr<LongRead> read);
  // Also frees the saved rows of the reads that have ended.
  void advance(Store& store, const IsDue& is_due);
  bool empty() const { return entries_.empty() && !has_added_; }

 private:
  struct Entry {
    std::weak_ptr<LongRead> read;
    std::unique_ptr<Store> saved{};  // from the first advance on
  };

  static Status advance(Store& store, LongRead& read, std::unique_ptr<Store>* saved);

  std::vector<Entry> entries_;
  std::mutex mutex_;
  std::vector<std::weak_ptr<LongRead>> added_;  // under `mutex_`; not in `entries_` yet
  std::atomic<bool> has_added_{false};          // saves the writer the lock
};

}  // namespace raftcs::store
