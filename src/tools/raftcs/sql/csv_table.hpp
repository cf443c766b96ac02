// csv_table.hpp: maps CSV rows to a table's column names, types and values.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "raftcs/csv/csv.hpp"

namespace tools {

struct TableColumn {
  std::string name;
  std::string type;
  bool is_not_null = false;
};

class CsvTable {
 public:
  // The header row, if any, names the columns. All rows are brought to the same length. A row with
  // extra non-empty cells is rejected with its line number.
  CsvTable(std::vector<CsvRow> rows, const CsvOptions& options);

  // Gives each column the type that all its values have. Values that would change if stored as
  // numbers, such as 007, are strings.
  void choose_types();
  // Maps the rows to an existing table. Rejects unknown column names, and text in numeric columns.
  void fit(const std::vector<TableColumn>& columns);
  bool has_repairs() const { return has_repairs_; }
  // Rejects two rows that are equal in these columns only after a repair. Call it after fit().
  void check_unique(const std::vector<std::string>& names) const;

  const std::vector<TableColumn>& columns() const { return columns_; }
  const std::vector<CsvRow>& rows() const { return rows_; }
  const std::vector<std::string>& notes() const { return notes_; }  // remarks to show to the user
  // Packs a row's values as a MessagePack array.
  std::string packed(const CsvRow& row) const;

 private:
  void take_names(const CsvRow& header);
  void make_even();
  void note_repairs(size_t column);
  std::string type_of(size_t column);
  bool has_codes(size_t column);
  bool may_have_thousands(size_t column);
  void check_decimal_points(size_t column);
  void read_numbers(size_t column);

  CsvOptions options_;
  std::vector<TableColumn> columns_;
  std::vector<CsvRow> rows_;
  std::vector<std::string> notes_;
  bool has_repairs_ = false;
  bool has_bare_number_ = false;  // in any column
  std::string comma_number_;      // a value of any column that may have a decimal comma
};

}  // namespace tools
