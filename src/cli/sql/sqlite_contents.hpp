// sqlite_contents.hpp: the statements that recreate an SQLite file's contents.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "cli/sql/sqlite_file.hpp"

namespace tools {

// A statement that runs once, or once for each row of a query in the file, with its values.
struct SqlitePart {
  std::string what;  // "table orders"
  std::string sql;
  std::string values;  // the query that yields the values; empty if the statement runs once
};

// Returns the parts in execution order. Indexes precede the rows, because indexing a large table
// afterwards would exceed the work limit. Throws Failure(kUsage) if data would be lost.
std::vector<SqlitePart> parts_of(const SqliteFile& file);

// The numbered statements of all parts. They are read in order, and recent ones are buffered so
// that they can be read again.
class SqliteStatements {
 public:
  SqliteStatements(const SqliteFile& file, std::vector<SqlitePart> parts);

  size_t count() const { return begins_.back(); }
  size_t rows() const;                             // the total number of table rows
  std::string statement(size_t i, bool is_first);  // see SqlBatches::Source
  std::string place(size_t i);                     // "row 7 of table orders"

  // For a row that is too large for a command: returns statements that upload its large values in
  // parts, and makes the row's statement read them from there. Empty if the row has no large
  // values, or is already shortened.
  std::vector<std::string> shorten(size_t i);
  std::string meaning(size_t i);  // the statement with all values, even if shortened

 private:
  struct Row {
    size_t part;
    size_t number;       // the row's number in its part, from 0
    std::string values;  // packed
    std::string sql;     // set if the row was shortened; otherwise the part's SQL applies
    std::string rest;    // the packed values that a shortened row still carries
  };
  Row& at(size_t i);
  void go_to(size_t i);
  void read_on();

  const SqliteFile& file_;
  const std::vector<SqlitePart> parts_;
  std::vector<size_t> begins_;  // each part's first statement, and then the total
  std::deque<Row> held_;
  size_t first_held_ = 0;
  size_t held_bytes_ = 0;
  size_t part_ = 0;  // the part being read
  size_t row_ = 0;
  std::vector<SqliteFile::Rows> reading_;  // that part's cursor; empty before its first row
};

}  // namespace tools
