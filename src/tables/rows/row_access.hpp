// row_access.hpp: reads and writes the rows of a table, for methods and for tools alike.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "tables/rows/index_writer.hpp"
#include "tables/rows/overlay.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/definition.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {

// Both append to `out`, and fail for an enum value that the code lacks.
Status append_row(const Table& table, const store::Row& stored, Layout layout, std::string* out);
Status append_row_key(const Table& table, std::string_view stored_key, std::string* out);
// Whether scans pass over this row, because the table asks for that and the code cannot read it.
// A scan of only keys needs only those, so that clearing a table also deletes unreadable rows.
bool is_skipped(const Table& table, const store::Row& stored, bool reads_rows);

Result<KeyRange> key_range_of(const Table& table, const raftcs_range_t& range);

struct RowWrite {
  std::string_view stored_key, row;
  Source source = Source::method;
  // The stored row that gives the fields which the code lacks. By default the replaced one.
  std::optional<std::string_view> continues{};
};

// The one place that validates, counts, indexes and writes a row.
class RowWriter {
 public:
  explicit RowWriter(IndexWriter::Writer writer = IndexWriter::Writer::method) : indexes(writer) {}

  // Returns whether a row was replaced.
  Result<bool> put(const Table& table, const RowWrite& write, const Limits& limits, Overlay* rows);
  // `stored` is the row that the key has.
  Status erase(const Table& table, std::string_view stored_key, std::string_view stored,
               Overlay* rows) {
    return replace(table, stored_key, stored, std::nullopt, rows);
  }

  std::array<std::string*, 3> buffers() { return {&canonical_, &stored_, &replaced_}; }

  IndexWriter indexes;  // the owner loads it, and begins and finishes each transaction

 private:
  Status replace(const Table& table, std::string_view stored_key, Overlay::Value before,
                 Overlay::Value after, Overlay* rows);

  std::string canonical_, stored_, replaced_;
};

std::string key_text(const Table& table, std::string_view stored_key);  // for a message
Status too_large(const std::string& what, uint64_t bytes, uint64_t bytes_max);

}  // namespace raftcs::tables
