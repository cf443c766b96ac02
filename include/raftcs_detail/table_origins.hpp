// table_origins.hpp: follows rows that have stored fields which the code lacks.
//
// Used by raftcs_table_service.hpp. See docs/extend/row-contract.md. A row is recognized by its
// address. An equal value proves nothing, because a transfer between two accounts can look like a
// swap.
#ifndef RAFTCS_TABLE_ORIGINS_HPP
#define RAFTCS_TABLE_ORIGINS_HPP

#include <cstdint>
#include <string>
#include <string_view>

#include "key_map.hpp"
#include "text.hpp"

namespace raftcs::detail::typed {

// What one command does to the rows of one table. It stays empty if the code lacks no field.
class RowMoves {
 public:
  bool empty() const { return rows_.empty(); }
  bool has_read(std::string_view key) const { return rows_.find(key) != nullptr; }
  // Requires: has_read(key).
  uint64_t origin_of(std::string_view key) { return rows_.find(key)->origin; }

  [[gnu::cold]] void read(std::string_view key, std::string_view row, uint64_t origin) {
    Row& seen = rows_[key];
    if (seen.origin != 0) return;
    seen.origin = origin;
    append(seen.as_read, row);
  }
  [[gnu::cold]] void erased(std::string_view key) {
    if (Row* const seen = rows_.find(key)) seen->is_removed = true;
  }
  // The row of the key `from` is stored under `to`, with its origin.
  [[gnu::cold]] void moved(std::string_view from, std::string_view to) {
    Row* const replaced = rows_.find(to);
    if (replaced == nullptr) return;
    replaced->is_removed = true;
    if (Row* const source = rows_.find(from)) source->displaced = replaced;
  }
  // A value without an origin is stored under the key. Returns its origin if it completes a swap
  // through a variable, and otherwise 0.
  [[gnu::cold]] uint64_t written(std::string_view key, std::string_view row) {
    Row* const seen = rows_.find(key);
    if (seen == nullptr || seen->is_removed || seen->displaced == nullptr) return 0;
    if (!is_same_text(seen->displaced->as_read, row)) return 0;
    seen->is_removed = true;
    return seen->displaced->origin;
  }

 private:
  struct Row {
    uint64_t origin = 0;
    bool is_removed = false;  // erased, or replaced by a moved row
    std::string as_read;
    const Row* displaced = nullptr;  // the row whose key this one has moved to
  };

  KeyMap<Row> rows_;  // by encoded key
};

}  // namespace raftcs::detail::typed

#endif
