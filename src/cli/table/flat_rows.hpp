// flat_rows.hpp: divides the columns of CSV or flat JSON between a table's key and its row.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/table/table_client.hpp"
#include "cli/table/table_transfer.hpp"

namespace tools {

// Functions throw WrongArguments.
class FlatLayout {
 public:
  // Returns the value of a column for a type, or nothing for the field's default.
  using ValueAt = std::function<std::optional<Json>(size_t column, const ValueType& type)>;

  FlatLayout(const StoredTable& table, const ImportFormat& format, std::vector<std::string> names);

  const std::vector<std::string>& names() const { return names_; }
  const std::vector<size_t>& key_columns() const { return key_columns_; }
  Json record(const ValueAt& value_at) const;  // {"key": ..., "row": ...}

 private:
  struct RowColumn {
    size_t column;
    const ValueType* type;
  };

  void find_key_columns(const std::vector<std::string>& key_fields);
  void add_row_column(size_t column);
  bool has_fields() const;

  const StoredTable& table_;
  std::vector<std::string> names_;
  std::vector<size_t> key_columns_;
  std::vector<RowColumn> row_columns_;
};

}  // namespace tools
