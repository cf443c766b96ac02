// value_table.hpp: one table as the handles of raftcs_value.h, during one call of a method.
//
// It uses the table only through raftcs_txn_t, as a language binding does.
//
// What must hold
//  - In a command, a key has at most one row handle, which lookups and scans share.
//  - A changed row is stored when its last user lets go of it, or when the method returns. A new
//    row is also stored before a scan takes a step, and an erased one is deleted at once.
#pragma once

#include <map>
#include <string>

#include "tables/definition.hpp"
#include "tables/value_pool.hpp"

namespace raftcs::tables::values {

class TableValues {
 public:
  TableValues(Pool& pool, raftcs_txn_t& txn, const Table& table, uint32_t index, bool is_query);
  TableValues(const TableValues&) = delete;

  Value* handle() const { return handle_; }
  Status store_changes();

 private:
  class Node;
  class Range;
  class Row;
  class RowCursor;

  Value* use_range(std::string_view prefix);
  Result<Value*> look_up(std::string_view prefix, std::span<const Scalar> key);
  // Returns the handle with one more user. An empty `stored_key` gives a handle that is not shared.
  Row* use_row(std::string_view key, std::string stored_key);
  Status let_go(Row* row);
  Status store(Row* row);
  Status store_new_rows();
  Result<Value*> start_scan(const Value& prefix, const ScanRequest& request);
  Result<uint64_t> count_under(const Value& prefix);
  Result<std::string> bound_of(const Value* handle) const;

  Pool& pool_;
  raftcs_txn_t& txn_;
  const Table& table_;
  const uint32_t index_;
  const bool is_query_;
  Value* handle_ = nullptr;
  std::map<std::string, Row*, std::less<>> rows_;  // by their stored keys
  std::map<std::string_view, Row*> new_rows_;      // those that the table does not have yet
  std::map<std::string_view, Range*> ranges_;      // the table itself, and its partial keys
  uint64_t writes_ = 0;                            // each one outdates the batches of scans
};

}  // namespace raftcs::tables::values
