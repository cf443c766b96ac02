// csv.hpp: CSV as people and spreadsheets save it, as rows of cells.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tools {

struct CsvRow {
  size_t line = 1;  // where it begins
  // Blanks around them are left out, but not those in quotes. Without a value: nothing was there,
  // not even quotes.
  std::vector<std::optional<std::string>> cells;
  std::vector<bool> are_quoted;  // for each cell
  bool is_empty() const;
};

struct CsvOptions {
  bool has_header = true;
  bool has_decimal_comma = false;  // 1.234,5
  bool keeps_empty_rows = false;   // lines of separators only
  bool has_semicolons = false;     // usual where 1.200 means 1200
};
using CsvNotes = std::vector<std::string>;  // about guesses that the user should check

constexpr char kNoSeparator = '\0';  // the file has one column
// The value of --separator. Throws Failure(kUsage).
char named_separator(std::string_view name);

// Comma, semicolon, tab or bar: whichever gives the first rows the same number of cells, or what a
// first line `sep=;` says.
char csv_separator(std::string_view text, const CsvOptions& options = {},
                   CsvNotes* notes = nullptr);

// Empty rows are left out. Throws Failure(kUsage) with the line of a quote that nothing ends.
std::vector<CsvRow> read_csv(std::string_view text, char separator, const CsvOptions& options = {},
                             CsvNotes* notes = nullptr);

}  // namespace tools
