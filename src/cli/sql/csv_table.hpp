// csv_table.hpp: checks all rows of a CSV file, and packs them as the rows of an SQL table.
#pragma once

#include <string>
#include <vector>

#include "cli/csv/csv_file.hpp"

namespace tools {

struct TableColumn {
  std::string name;
  std::string type;
  bool is_required = false;   // NULL is not allowed
  std::string default_sql{};  // empty: none
};

struct KeyPart {
  std::string column, collation;
};
using UniqueKey = std::vector<KeyPart>;

// Functions throw Failure(kUsage), which names the line.
class CsvTable {
 public:
  struct Row {
    size_t line = 0;
    std::string packed;  // the values as a MessagePack array
    // The same with all values as strings, if that differs. Interrupted imports store its digest.
    std::string as_strings;
  };

  // Without `existing` columns, each column gets the type that all its values have. Values that
  // would change if stored as numbers, such as 007, are text.
  CsvTable(const TextSource& source, const CsvOptions& options,
           const std::vector<TableColumn>& existing, const std::vector<UniqueKey>& keys);

  const std::vector<TableColumn>& columns() const { return columns_; }
  const std::vector<Row>& rows() const { return rows_; }
  const std::vector<std::string>& notes() const { return notes_; }  // remarks to show to the user

 private:
  void choose_types();
  void match(const std::vector<TableColumn>& existing);
  void read_rows(const std::vector<UniqueKey>& keys);

  const CsvOptions options_;
  CsvFile file_;
  std::vector<TableColumn> columns_;  // one for each column of the file
  std::vector<Row> rows_;
  std::vector<std::string> notes_;
};

}  // namespace tools
