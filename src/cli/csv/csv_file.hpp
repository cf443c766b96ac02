// csv_file.hpp: the columns and rows of a CSV file, as both imports read them.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/csv/csv.hpp"
#include "cli/csv/csv_cells.hpp"

namespace tools {

// Finds a name that is equal, or else the only one that differs just in case, or in blanks,
// hyphens, dots and underscores.
std::optional<size_t> position_of_name(const std::vector<std::string>& names,
                                       const std::string& name);

// Functions throw Failure(kUsage), which names the line.
class CsvFile {
 public:
  // Reads through the text, because a single cell can decide how all others are read.
  CsvFile(TextSource source, const CsvOptions& options);

  const std::vector<CsvColumn>& columns() const { return columns_; }  // none in an empty file
  const CsvRow& header() const { return header_; }
  const std::vector<std::string>& notes() const { return notes_; }
  size_t first_empty_line() const { return first_empty_line_; }  // 0 if no row is left out

  void rewind();  // call it before each pass
  // Reads a row that has a cell for each column. Returns false at the end.
  bool next(CsvRow& row);

 private:
  struct Survey;
  Survey survey();
  bool next_kept(CsvRow& row);
  void choose_columns(const Survey& found);
  void check_width(const CsvRow& row) const;
  bool repeats_header(const CsvRow& row) const;

  const TextSource source_;
  const CsvOptions options_;
  CsvDialect dialect_;
  std::optional<CsvReader> reader_;
  CsvRow header_;
  std::vector<CsvColumn> columns_;
  size_t cells_max_ = 0;
  size_t first_empty_line_ = 0;
  std::vector<std::string> notes_;
};

}  // namespace tools
