// csv.hpp: splits CSV, as people and spreadsheets write it, into rows of cells.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/csv/csv_options.hpp"
#include "cli/csv/text_window.hpp"

namespace tools {

std::string_view without_blanks(std::string_view text);

struct CsvCell {
  std::string text;  // without its double quotes
  bool is_quoted = false;

  bool is_null() const { return text.empty() && !is_quoted; }
};

struct CsvRow {
  size_t line = 1;  // the line on which the row starts
  std::vector<CsvCell> cells;
  bool is_padded = false;  // a blank or the line end follows each separator
};

constexpr char kNoSeparator = '\xff';  // never occurs in UTF-8, so the file has one column

struct CsvDialect {
  char separator = ',';
  bool is_exact = false;  // a blank outside double quotes is text, and a row of blanks is a row
  bool has_quoting = true;
  bool is_padded = false;  // the blank after a separator belongs to the separator
};

// Chooses among comma, semicolon, tab and bar by the first rows, unless the options or a leading
// `sep=;` line name the separator. Throws Failure(kUsage) if several fit.
CsvDialect csv_dialect(const TextSource& source, const CsvOptions& options);

// Keeps one row in memory.
class CsvReader {
 public:
  CsvReader(const TextSource& source, const CsvDialect& dialect);

  // Returns false at the end of the text. An unterminated quote throws Failure(kUsage).
  bool next(CsvRow& row);
  bool is_empty(const CsvRow& row) const;
  // The first line with a cell that begins with a quote and does not end with one, or 0.
  size_t stray_quote_line() const { return stray_quote_line_; }

 private:
  bool is_at(char wanted) { return text_.has(at_) && text_[at_] == wanted; }
  bool is_at_line_end() { return !text_.has(at_) || text_[at_] == '\n' || text_[at_] == '\r'; }
  bool is_at_cell_end() { return is_at_line_end() || text_[at_] == dialect_.separator; }
  void skip_blanks();
  bool read_quoted(std::string& out);

  TextWindow text_;
  CsvDialect dialect_;
  size_t stray_quote_line_ = 0;
  size_t at_ = 0;
};

}  // namespace tools
