// log_view.hpp: the log as consensus sees it: a base and the entries after it.
//
// The base is the last compacted position (index 0, term 0 in a virgin log). Everything
// after it is in memory, but for the payloads that were released (evicted_entries.cpp). Payloads
// are shared, so an entry costs a few dozen bytes here.
//
// A term lookup has three answers (LR-06): a term, compacted, or unavailable (beyond the
// end). There is no "0 means something". Terms never decrease along the log, so searches
// by term are binary.
//
// What must hold: entries_[k].index == base.index + 1 + k; terms and times never decrease;
// base <= released <= last. Threads: none.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "base/mutant.hpp"
#include "raft/types.hpp"

namespace raftcs::raft {

struct LogPosition {
  Index index;
  Term term;
  LogTime time;
  bool operator==(const LogPosition&) const = default;
};

struct TermAt {
  enum class Kind : uint8_t { known, compacted, unavailable };
  Kind kind = Kind::unavailable;
  Term term;  // only if known

  bool is(Term t) const { return kind == Kind::known && term == t; }
  bool operator==(const TermAt&) const = default;
};

class LogView {
 public:
  const LogPosition& base() const { return base_; }
  Index first() const { return base_.index.next(); }
  Index last() const { return base_.index + entries_.size(); }
  // The same helper for asking for votes and for granting them (EL-11).
  Term last_term() const {
    if (entries_.empty()) return RCS_MUTANT("EL-11") ? Term() : base_.term;
    return entries_.back().term;
  }
  LogTime last_time() const { return entries_.empty() ? base_.time : entries_.back().time; }
  // Of payloads, released or not.
  uint64_t bytes() const { return bytes_from(first()); }
  uint64_t bytes_from(Index index) const { return sum_to(last()) - sum_to(index.prev()); }
  uint64_t bytes_of(Index index) const { return sum_to(index) - sum_to(index.prev()); }
  uint64_t memory_bytes() const { return memory_bytes_; }
  // Up to here only configurations have their payload.
  Index released() const { return released_; }

  TermAt term(Index index) const;
  bool holds(Index index) const { return index > base_.index && index <= last(); }
  // Requires: holds(index).
  const Entry& at(Index index) const {
    return entries_[static_cast<size_t>(index - base_.index - 1)];
  }
  // Of a payload that was released only the size is compared. Requires: holds(entry.index).
  bool has(const Entry& entry) const;

  // The largest index <= `index` whose term is <= `term`, with its term. Never below the base.
  LogPosition last_at_or_below(Index index, Term term) const;

  // Requires: entry.index == last() + 1.
  void append(Entry entry);
  // Requires: from > base().index. Removes the entries at and above `from`.
  void truncate_from(Index from);
  // Requires: base().index <= to <= last(). Forgets the entries at and below `to`.
  void compact_to(Index to);
  void reset(const LogPosition& base);
  // The oldest payloads go, at most up to `to`, while more than so many bytes are in memory.
  void release(Index to, uint64_t kept_bytes);
  // The last entry came without its payload of this size. Requires: all others are released.
  void note_released(uint64_t bytes);

  // All entries of [from, to] that are here. Requires: none of them is released.
  std::vector<Entry> slice(Index from, Index to) const;
  std::vector<Entry> slice_as_held(Index from, Index to) const;  // released ones too
  // The first of them that fit into one message: at least one, however large.
  std::vector<Entry> slice_for_message(Index from, Index to, uint64_t bytes_max,
                                       uint32_t entries_max) const;
  // The last of those. Requires: holds(from), from <= to <= last().
  Index last_that_fits(Index from, Index to, uint64_t bytes_max, uint32_t entries_max) const;

 private:
  uint64_t sum_to(Index index) const;

  LogPosition base_;
  std::deque<Entry> entries_;
  // Running sums of the payload sizes: up to the base, and up to each entry.
  uint64_t base_sum_ = 0;
  std::deque<uint64_t> sums_;
  Index released_;
  uint64_t memory_bytes_ = 0;  // of those behind it
};

}  // namespace raftcs::raft
