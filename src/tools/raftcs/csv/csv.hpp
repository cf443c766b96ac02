// csv.hpp: parses CSV, as people and spreadsheets write it, into rows of cells.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raftcs/csv/text_window.hpp"

namespace tools {

struct CsvRow {
  size_t line = 1;  // the line on which the row starts
  // An empty, unquoted cell is nullopt.
  std::vector<std::optional<std::string>> cells;
  std::vector<bool> are_quoted;  // for each cell
  // What each repaired cell was in the file. It is empty or missing for the other cells.
  std::vector<std::string> originals;

  bool is_empty() const;
  bool is_repaired(size_t column) const;
  std::string_view as_written(size_t column) const;  // without its double quotes
  void repair(size_t column, std::string text);
  void erase(size_t column);
};

struct CsvOptions {
  bool has_header = true;
  bool has_decimal_comma = false;    // numbers are written as 1.234,5
  bool has_thousands_comma = false;  // numbers are written as 1,234.5
  bool keeps_empty_rows = false;     // keep lines that contain only separators
  bool has_semicolons = false;       // such files often write 1200 as 1.200
  bool has_tabs = false;             // such files may have escapes instead of quotes
  bool is_exact = false;  // text keeps unquoted blanks, and the apostrophe before a formula
};
using CsvNotes = std::vector<std::string>;  // guesses that the user should check

constexpr char kNoSeparator = '\0';  // the file has one column
// Parses the value of --separator. Throws Failure(kUsage).
char named_separator(std::string_view name);

// Returns the separator that a leading `sep=;` line names. Without that line, chooses whichever of
// comma, semicolon, tab and bar gives the first rows the same number of cells.
char csv_separator(std::string_view text, const CsvOptions& options = {},
                   CsvNotes* notes = nullptr);

// Skips empty rows by default. An unterminated quote throws Failure(kUsage) with its line number.
std::vector<CsvRow> read_csv(std::string_view text, char separator, const CsvOptions& options = {},
                             CsvNotes* notes = nullptr);

// Reads the next row that has a value. Returns false at the end, and throws like read_csv.
using CsvStream = std::function<bool(CsvRow&)>;
// Like read_csv, with one row in memory. Each call of `open` starts the text again.
CsvStream stream_csv(const std::function<TextPieces()>& open, char separator,
                     const CsvOptions& options, CsvNotes* notes);

}  // namespace tools
