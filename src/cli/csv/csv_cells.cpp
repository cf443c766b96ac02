// csv_cells.cpp: see csv_cells.hpp.
#include "cli/csv/csv_cells.hpp"

#include <algorithm>
#include <cctype>

#include "cli/csv/csv_numbers.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

// `-o csv` writes an apostrophe to stop a spreadsheet from evaluating a cell as a formula.
std::string_view without_guard(std::string_view text, const CsvColumn& column, CsvWriter writer) {
  if (writer == CsvWriter::exact || !text.starts_with('\'') || !looks_like_formula(text))
    return text;
  if (writer == CsvWriter::unknown)
    refuse_cell(column, text,
                "is that text, or " + value_excerpt(text.substr(1)) +
                    " with a guard against formulas. --exact keeps the apostrophe, and "
                    "--raftcs-csv removes it");
  return text.substr(1);
}

void refuse_escapes(std::string_view text, const CsvColumn& column) {
  const bool is_null = text == "\\N";
  if (column.may_have_escapes && text.find('\\') != std::string_view::npos &&
      (is_null || tsv_unescape(text) != text))
    refuse_cell(column, text,
                "has a backslash that is text, or begins an escape, as in PostgreSQL's text "
                "format. Export the data as CSV. Give --exact only if the file has no escapes");
  if (is_null)
    refuse_cell(column, text,
                "is that text, or an absent value. Leave the cell empty, or keep it with --exact");
}

}  // namespace

void refuse_cell(const CsvColumn& column, std::string_view text, const std::string& why) {
  throw WrongArguments(column.label + ": '" + value_excerpt(text) + "' " + why);
}

bool is_any_word(std::string_view text, std::initializer_list<std::string_view> words) {
  const auto fold = [](unsigned char c) { return std::tolower(c); };
  return std::ranges::any_of(
      words, [&](std::string_view word) { return std::ranges::equal(text, word, {}, fold, fold); });
}

void refuse_python_bytes(std::string_view text, const CsvColumn& column) {
  if ((text.starts_with("b'") || text.starts_with("b\"")) && text.ends_with(text[1]))
    refuse_cell(column, text, "is that text, or Python's bytes. Write bytes in hex, as \\x00ff");
}

std::string_view cell_text(const CsvCell& cell, const CsvColumn& column, const CsvOptions& options,
                           ValueInput& notes) {
  const std::string_view bare = cell.is_quoted ? cell.text : without_blanks(cell.text);
  const std::string_view text = options.trims ? bare : cell.text;
  if (options.writer == CsvWriter::unknown) {
    if (!cell.is_quoted) refuse_escapes(bare, column);
    if (text.size() != bare.size())
      notes.warn(column.label, text, "keeps the blanks around it. --trim removes them");
    if (text.empty() && column.may_quote_null)
      notes.warn(column.label, text, "is empty text. For an absent value, omit the double quotes");
  }
  if (options.writer == CsvWriter::exact && column.may_keep_quotes && cell.is_quoted &&
      !text.empty() && text.find_first_of("\"\t|\r\n") == std::string_view::npos)
    refuse_cell(column, text,
                "is in double quotes that are text, as sqlite3 writes them, or enclose it. Export "
                "the data as CSV, or omit --exact to remove the quotes");
  return without_guard(text, column, options.writer);
}

std::string column_name(const CsvRow& header, size_t position, const CsvOptions& options) {
  const std::string& cell = header.cells[position].text;
  try {
    return std::string(
        without_guard(options.writer == CsvWriter::raftcs ? cell : without_blanks(cell),
                      {.label = "column " + std::to_string(position + 1)}, options.writer));
  } catch (const WrongArguments& wrong) {
    refuse_line(header.line, std::string(": ") + wrong.what());
  }
}

std::string cell_number(std::string_view text, NumberTarget target, const CsvColumn& column,
                        const CsvOptions& options) {
  std::string plain = plain_number(text, options.notation);
  if (!is_decimal(plain)) {
    if (target == NumberTarget::real && is_any_word(text, {"inf", "-inf", "infinity", "-infinity"}))
      return text.starts_with('-') ? "-1e999" : "1e999";
    if (is_any_word(text, {"nan"}))
      refuse_cell(column, text, "cannot be stored in this column. Leave the cell empty");
    std::string advice = comma_advice(text);
    if (advice.empty())
      advice = std::string("write one without blanks or a unit, such as -1200") +
               (options.notation == NumberNotation::decimal_comma ? ",5" : ".5");
    refuse_cell(column, text, "is not a number; " + advice);
  }
  if (options.writer == CsvWriter::raftcs) return plain;
  const bool has_point = plain.find('.') != std::string::npos;
  if (has_point && options.notation == NumberNotation::decimal_comma && plain == text)
    refuse_cell(column, text, "has a decimal point despite --decimal-comma. Use one notation");
  if (has_point && options.notation == NumberNotation::plain &&
      (column.may_group_with_points || target == NumberTarget::integer) &&
      with_point(plain) != plain)
    refuse_cell(column, text,
                "is ambiguous, because spreadsheets may group thousands with points. Give "
                "--decimal-comma if it means " +
                    with_point(plain) + ", or --thousands-comma if its point is a decimal point");
  if (target != NumberTarget::real) refuse_hidden_digits(plain, column.label);
  return plain;
}

void require_default(const CsvColumn& column, bool has_default, const CsvOptions& options) {
  if (has_default && options.fills_defaults) return;
  throw WrongArguments(column.label + " is empty, but needs a value" +
                       (has_default ? ". Write the missing value, or give --empty-as-default if "
                                      "the cell means the default"
                                    : " and has no default. Write the missing value"));
}

bool looks_like_formula(std::string_view cell) {
  // Skip leading apostrophes: such a cell is escaped again, so that it reads back unchanged.
  cell.remove_prefix(std::min(cell.find_first_not_of('\''), cell.size()));
  return !cell.empty() && std::string_view("=+-@\t\r").find(cell[0]) != std::string_view::npos &&
         !is_decimal(cell);
}

}  // namespace tools
