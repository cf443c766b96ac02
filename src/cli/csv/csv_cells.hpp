// csv_cells.hpp: what a CSV cell means as text or as a number, for both imports.
//
// A cell with two readings throws WrongArguments, which names the column, both readings and the
// remedy. The caller adds the line.
#pragma once

#include <string>
#include <string_view>

#include "cli/csv/csv.hpp"
#include "tools/common/value_input.hpp"

namespace tools {

struct CsvColumn {
  std::string name{};
  std::string label{};                 // for messages
  size_t position = 0;                 // among the cells of a row
  bool may_group_with_points = false;  // 1.200 may mean 1200
  bool may_have_escapes = false;       // tab-separated files often have them instead of quotes
  bool may_keep_quotes = false;        // sqlite3 writes tabs and bars without any quoting
  bool may_quote_null = false;         // a program that quotes every cell writes NULL as ""
  bool has_only_dates = false;
};

[[noreturn]] void refuse_cell(const CsvColumn& column, std::string_view text,
                              const std::string& why);

// pandas writes bytes as Python prints them.
void refuse_python_bytes(std::string_view text, const CsvColumn& column);

// The result refers to the cell. Notes go to `notes`.
std::string_view cell_text(const CsvCell& cell, const CsvColumn& column, const CsvOptions& options,
                           ValueInput& notes);
// Throws Failure(kUsage).
std::string column_name(const CsvRow& header, size_t position, const CsvOptions& options);

enum class NumberTarget { integer, decimal, real };
// `text` has no blanks around it. The result satisfies is_decimal(); infinity is 1e999.
std::string cell_number(std::string_view text, NumberTarget target, const CsvColumn& column,
                        const CsvOptions& options);

// Refuses an empty cell where a value other than text is required, unless it gets the default.
void require_default(const CsvColumn& column, bool has_default, const CsvOptions& options);

// Returns whether a spreadsheet would evaluate the cell as a formula. Numbers are not formulas.
bool looks_like_formula(std::string_view cell);

bool is_any_word(std::string_view text, std::initializer_list<std::string_view> words);

}  // namespace tools
