// overlay.hpp: what a worker reads: the applied tables, under the writes that are not applied yet.
//
// Those are the writes of the transactions that this worker has produced, and of the running one.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/byte_io.hpp"
#include "table_store/tree.hpp"
#include "tables/rows/changes.hpp"
#include "tables/rows/gaps.hpp"
#include "tables/types/read_set.hpp"

namespace raftcs::tables {

class Overlay {
 public:
  using Value = std::optional<std::string_view>;  // valid until the next change

  // `applied` has all transactions up to `head`. It must stay pinned until the next call.
  void rebase(const store::Tree& applied, uint64_t head);
  void clear() { changes_.clear(); }
  const Changes& changes() const { return changes_; }
  bool has_applied_key_with(std::string_view prefix) const;
  void record_reads() { reads_.emplace(); }
  Bytes take_reads();  // ends the recording

  Value get(std::string_view key) const;
  // False: what get() returns is valid as long as the applied tables are.
  bool has_changed(std::string_view key) const { return changes_.newest(key) != 0; }
  // The lowest, or the highest, row from `low` up to but not including `high`.
  std::optional<store::Row> first(std::string_view low, std::string_view high) const;
  std::optional<store::Row> last(std::string_view low, std::string_view high) const;
  // All rows of that range, until `visit` returns false. Returns whether it has reached the end.
  using Visit = std::function<bool(const store::Row&)>;
  bool scan(std::string_view low, std::string_view high, bool is_reversed,
            const Visit& visit) const;

  void begin(uint64_t number) { number_ = number; }
  void set(std::string_view key, Value value) { replace(key, get(key), value); }
  // As set(), without the search. Requires: `before` is what get() returns.
  void replace(std::string_view key, Value before, Value value);
  // What the running transaction adds to store::Version::data_bytes(); 0 if the data shrinks.
  // Hooks and failures are recorded even beyond the quota, so deleting them pays for nothing.
  uint64_t growth_bytes() const;
  bool adds_table_rows() const { return net_table_rows_ > 0; }  // more than it deletes
  uint64_t written_bytes() const { return written_bytes_; }
  void commit(ByteWriter* writes);  // appends them as in table_store/layout.hpp
  void roll_back();

 private:
  bool visit_range(std::string_view low, std::string_view high, bool is_reversed,
                   const Visit& visit) const;
  Value value_at(Changes::Position position) const;
  std::optional<store::Row> nearest(std::string_view low, std::string_view high,
                                    bool is_reversed) const;
  const Changes::ByKey::value_type* next_change(std::string_view low, std::string_view high,
                                                bool is_reversed) const;

  std::optional<store::Tree> applied_;
  Changes changes_;
  uint64_t number_ = 0;
  // From here on, `changes_` has one change for each key that the running transaction has written.
  Changes::Position running_ = changes_.end();
  uint64_t written_bytes_ = 0;
  int64_t net_bytes_ = 0, net_table_rows_ = 0;
  int64_t net_exempt_bytes_ = 0;  // the part of `net_bytes_` that records hooks and failures
  mutable Gaps gaps_;
  mutable std::optional<ReadSet> reads_;
};

}  // namespace raftcs::tables
