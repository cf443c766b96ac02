// build_position.hpp: how far the build of an index has come (docs/internals/storage-format.md).
#pragma once

#include <string>

#include "tables/rows/index_catalog.hpp"
#include "tables/rows/tasks.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {

struct BuildPosition {
  uint64_t visited_rows = 0, rows_at_start = 0;
  std::string key{};  // exactly the rows below it have no entries

  static BuildPosition of(const Overlay& rows, const StoredIndex& index) {
    if (const Overlay::Value stored = rows.get(index.progress_key()))
      return {.visited_rows = store::number_in(stored->substr(0, 8)),
              .rows_at_start = store::number_in(stored->substr(8, 8)),
              .key = std::string(stored->substr(16))};
    return {.rows_at_start = count_rows(rows, index.layout.table),
            .key = after_prefix(store::key_in(index.layout.table))};
  }
  std::string encode() const {
    std::string bytes;
    store::append_number(&bytes, visited_rows);
    store::append_number(&bytes, rows_at_start);
    return bytes + key;
  }
};

}  // namespace raftcs::tables
