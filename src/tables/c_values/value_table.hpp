// value_table.hpp: one table as the handles of raftcs_value.h, during one call of a method.
//
// It uses the table only through raftcs_txn_t, as a language binding does.
//
// What must hold
//  - In a command, a key has at most one row handle, which lookups and scans share.
//  - Each lookup of a row, and each scan whose current row it is, holds a reference to it.
//  - A changed row is stored when its last reference goes, or when the method returns. A new row
//    is also stored before a scan takes a step, and an erased one is deleted at once.
//  - Before an index is read, exactly the rows whose index entries may have changed are stored.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "tables/c_values/value_pool.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables::values {

// The rows that a scan reads.
struct ScanBounds {
  uint32_t source = 0;                    // the number of the table, or of one of its indexes
  std::string prefix{}, start{}, stop{};  // each may be empty
  bool is_reversed = false;

  raftcs_range_t range() const;
};

class TableValues {
 public:
  TableValues(Pool& pool, raftcs_txn_t& txn, const Table& table, uint32_t number, bool is_query);
  TableValues(const TableValues&) = delete;

  Value* handle() const { return handle_; }
  Status store_changes();

  // For value_index.hpp, which calls open_index() before it reads an index.
  const Table& table() const { return table_; }
  void open_index(const TableIndex& index);
  Value* make_scan(ScanBounds bounds, StringLifetime strings);
  Result<uint64_t> count_stored(const ScanBounds& bounds);
  Result<Value*> find_unique(uint32_t index, std::string_view fields);  // null if there is no row

 private:
  class KeyedRoot;
  class Range;
  class Row;
  class RowCursor;

  Value* open_range(std::string_view prefix);
  Result<Value*> look_up(std::string_view prefix, std::span<const Scalar> key);
  // Returns the row with one more reference. An empty `stored_key` gives a row that is not shared.
  Row* ref(std::string_view key, std::string stored_key);
  Status unref(Row* row);  // the last one stores any change, and expires the handle
  Status store(Row* row);
  Status store_new_rows();
  Status store_rows_with_stale_index();
  Result<Value*> start_scan(const Value& prefix, const ScanRequest& request);
  Result<uint64_t> count_under(const Value& prefix);
  Result<std::string> bound_of(const Value* handle) const;

  Pool& pool_;
  raftcs_txn_t& txn_;
  const Table& table_;
  const uint32_t table_number_;
  const bool is_query_;
  Value* handle_ = nullptr;
  std::map<std::string_view, Range*> ranges_;  // the table itself, and its partial keys

  // The referenced rows, by their stored keys. The next two maps are subsets that borrow its keys.
  std::map<std::string, Row*, std::less<>> shared_rows_;
  // Rows that the method has written, and that the table does not have yet.
  std::map<std::string_view, Row*> new_rows_;
  // Changed rows whose entries in the open indexes may be out of date.
  std::map<std::string_view, Row*> rows_with_stale_index_;

  // Once an index is open: the slots of the row's fields that the open indexes use.
  std::optional<std::set<uint64_t>> indexed_slots_;
  uint64_t write_count_ = 0;  // each write outdates the batches of scans
};

}  // namespace raftcs::tables::values
