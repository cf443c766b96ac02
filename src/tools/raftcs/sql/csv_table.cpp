// csv_table.cpp: see csv_table.hpp.
#include "raftcs/sql/csv_table.hpp"

#include <strings.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <unordered_map>
#include <utility>

#include "common/api.hpp"
#include "common/packing.hpp"
#include "common/payload.hpp"
#include "raftcs/csv/csv_numbers.hpp"
#include "raftcs/sql/sql_output.hpp"

namespace tools {

namespace {

[[noreturn]] void refuse_line(size_t line, const std::string& why) {
  throw Failure(kUsage, "line " + std::to_string(line) + why);
}

std::string_view trimmed(std::string_view text) {
  const size_t begin = std::min(text.find_first_not_of(" \t\r\n"), text.size());
  return text.substr(begin, text.find_last_not_of(" \t\r\n") + 1 - begin);
}

size_t digits_at(std::string_view text) {
  return std::min(text.find_first_not_of("0123456789"), text.size());
}

double real_of(std::string_view text) { return std::strtod(std::string(text).c_str(), nullptr); }

// Returns whether a REAL holds this number without loss: the number has at most 17 significant
// digits, or is the exact decimal expansion of a REAL.
bool fits_real(std::string_view text, size_t decimals) {
  constexpr size_t kDigitsKept = 17;
  const size_t first = text.find_first_not_of("0."), last = text.find_last_not_of("0.");
  const size_t point = text.find('.');
  if (last - first - (first < point && point < last ? 1 : 0) < kDigitsKept) return true;
  std::string again(text.size() + 1, ' ');
  const auto made = std::to_chars(again.data(), again.data() + again.size(), real_of(text),
                                  std::chars_format::fixed, static_cast<int>(decimals));
  return std::string_view(again.data(), made.ptr) == text;
}

// Numbers look like -12, 12.50, .5 or 1.5E+10. Values such as 007, +49 and 12E3, and those with
// more digits than SQLite keeps, are not numbers.
enum class Numeric { kNo, kInteger, kReal };
Numeric numeric_kind(std::string_view text) {
  const std::string_view all = text;
  if (text.starts_with('-')) text.remove_prefix(1);
  if (text == "1e999") return Numeric::kReal;  // infinity, as `-o csv` writes it
  const size_t whole = digits_at(text);
  if ((whole == 0 && !text.starts_with('.')) || (whole > 1 && text[0] == '0')) return Numeric::kNo;
  if (whole == text.size()) {
    int64_t number = 0;
    const auto [end, error] = std::from_chars(all.data(), all.data() + all.size(), number);
    return error == std::errc() ? Numeric::kInteger : Numeric::kNo;
  }
  // Require a sign in the exponent, because 12E3 is more likely a product code.
  const size_t exponent = text.find_first_of("eE");
  if (exponent != std::string_view::npos) {
    const std::string_view power = text.substr(exponent + 1);
    const bool is_signed = power.size() > 1 && (power[0] == '+' || power[0] == '-');
    if (!is_signed || digits_at(power.substr(1)) + 1 != power.size()) return Numeric::kNo;
    text = text.substr(0, exponent);
    if (whole == text.size()) return Numeric::kReal;
  }
  const std::string_view behind = text.substr(whole + 1);
  const bool is_real = text[whole] == '.' && !behind.empty() &&
                       digits_at(behind) == behind.size() &&
                       (exponent != std::string_view::npos || fits_real(text, behind.size()));
  return is_real ? Numeric::kReal : Numeric::kNo;
}

// Recognizes values such as $12.50, 15 % and 1 234,5.
bool is_formatted_number(std::string_view text) {
  std::string bare(text);
  for (const std::string_view mark : {"$", "€", "£", "¥", "%", "'", " ", "\u00a0", "\u202f"})
    for (size_t at = 0; (at = bare.find(mark, at)) != std::string::npos;)
      bare.erase(at, mark.size());
  if (numeric_kind(with_point(bare)) != Numeric::kNo) return true;
  std::erase(bare, ',');
  return numeric_kind(bare) != Numeric::kNo;
}

bool has_numbers(const std::string& type) {
  static constexpr const char* kParts[] = {"INT", "REAL", "FLOA", "DOUB", "NUM", "DEC"};
  return std::any_of(std::begin(kParts), std::end(kParts),
                     [&](const char* part) { return strcasestr(type.c_str(), part) != nullptr; });
}

// Only an unquoted cell is a blob literal, because `-o csv` quotes a string that looks like one.
std::optional<std::string> blob_at(const CsvRow& row, size_t column) {
  const auto& cell = row.cells[column];
  return cell && !row.are_quoted[column] ? blob_of_literal(*cell) : std::nullopt;
}

// Removes the apostrophe that stops a spreadsheet from evaluating a cell as a formula.
void unescape_formulas(CsvRow& row) {
  for (size_t i = 0; i < row.cells.size(); ++i) {
    const auto& cell = row.cells[i];
    if (cell && cell->starts_with('\'') && looks_like_formula(*cell))
      row.repair(i, cell->substr(1));
  }
}

}  // namespace

CsvTable::CsvTable(std::vector<CsvRow> rows, const CsvOptions& options)
    : options_(options), rows_(std::move(rows)) {
  if (rows_.empty()) throw Failure(kUsage, "the input has no rows");
  if (!options_.is_exact) std::ranges::for_each(rows_, unescape_formulas);
  if (options_.has_header) {
    take_names(rows_.front());
    rows_.erase(rows_.begin());
  } else {
    for (size_t i = 1; i <= rows_.front().cells.size(); ++i)
      columns_.push_back({"column" + std::to_string(i), ""});
  }
  make_even();
  for (const CsvRow& row : rows_)
    for (size_t i = 0; i < row.cells.size(); ++i) {
      const auto& cell = row.cells[i];
      if (!cell) continue;
      has_bare_number_ = has_bare_number_ || (!row.are_quoted[i] && is_decimal(*cell));
      if (cell->find(',') == std::string::npos || !is_decimal(with_point(*cell))) continue;
      // Prefer an example that cannot be thousands.
      if (comma_number_.empty() || without_thousands_commas(*cell) == *cell) comma_number_ = *cell;
    }
}

void CsvTable::take_names(const CsvRow& header) {
  for (const auto& cell : header.cells) {
    const std::string name(trimmed(cell.value_or("")));
    const auto is_same = [&](const TableColumn& column) {
      return strcasecmp(column.name.c_str(), name.c_str()) == 0;
    };
    if (!name.empty() && std::any_of(columns_.begin(), columns_.end(), is_same))
      refuse_line(header.line, " has the column " + terminal_text(name) + " twice");
    columns_.push_back({name, ""});
  }
  // pandas and R leave the column of row labels without a name.
  const auto is_unnamed = [](const TableColumn& column) { return column.name.empty(); };
  const auto has_label = [](const CsvRow& row) { return !row.cells[0].value_or("").empty(); };
  if (columns_.size() > 1 && is_unnamed(columns_[0]) &&
      std::none_of(columns_.begin() + 1, columns_.end(), is_unnamed) &&
      std::any_of(rows_.begin() + 1, rows_.end(), has_label)) {
    columns_[0].name = "column1";
    notes_.emplace_back("the first column has no name, and is called column1");
  }
  // A trailing separator on each line creates an empty column.
  for (size_t i = columns_.size(); i-- > 0;) {
    if (!columns_[i].name.empty()) continue;
    const auto is_used = [&](const CsvRow& row) {
      return &row != &rows_.front() && i < row.cells.size() && row.cells[i] &&
             !row.cells[i]->empty();
    };
    const auto used = std::find_if(rows_.begin(), rows_.end(), is_used);
    if (used != rows_.end())
      refuse_line(header.line, " has no name for column " + std::to_string(i + 1) +
                                   ", which line " + std::to_string(used->line) +
                                   " has a value for. The first line must be the names of the "
                                   "columns, without a title above");
    columns_.erase(columns_.begin() + static_cast<std::ptrdiff_t>(i));
    for (CsvRow& row : rows_) row.erase(i);
  }
}

void CsvTable::make_even() {
  const size_t wanted = columns_.size();
  size_t short_ones = 0, first_short = 0;
  for (CsvRow& row : rows_) {
    while (row.cells.size() > wanted && row.cells.back().value_or("").empty()) row.cells.pop_back();
    if (row.cells.size() > wanted)
      refuse_line(row.line,
                  " has " + std::to_string(row.cells.size()) + " values for " +
                      std::to_string(wanted) +
                      " columns. One with a separator in it needs double quotes around "
                      "it, and the first line must be the names of the columns" +
                      (wanted == 1 ? ". If the file has one column, give --separator none" : ""));
    if (row.cells.size() < wanted && short_ones++ == 0) first_short = row.line;
    row.cells.resize(wanted);
    row.are_quoted.resize(wanted);
  }
  if (short_ones > 0)
    notes_.push_back("line " + std::to_string(first_short) +
                     (short_ones > 1 ? " (and " + std::to_string(short_ones - 1) + " more)" : "") +
                     " has fewer values than there are columns: the others are NULL");
}

// Whether values that look like numbers are meant as text, such as the versions "1.1" and "1.10".
bool CsvTable::has_codes(size_t column) {
  bool is_quoted = true;
  std::unordered_map<double, std::string_view> padded;  // values with a trailing zero
  for (const CsvRow& row : rows_) {
    const auto& cell = row.cells[column];
    if (!cell || cell->empty()) continue;
    if (cell->find(',') != std::string::npos) return false;
    is_quoted = is_quoted && row.are_quoted[column];
    if (cell->ends_with('0') && cell->find('.') != std::string::npos)
      padded.emplace(real_of(*cell), *cell);
  }
  const std::string name = "column " + terminal_text(columns_[column].name);
  if (is_quoted && has_bare_number_) {
    notes_.push_back(name + " was kept as text: its values are in quotes, unlike other numbers");
    return true;
  }
  for (const CsvRow& row : rows_) {
    const auto& cell = row.cells[column];
    if (padded.empty() || !cell || cell->find('.') == std::string::npos) continue;
    const auto same = padded.find(real_of(*cell));
    if (same == padded.end() || same->second == *cell) continue;
    notes_.push_back(name + " has " + *cell + " and " + std::string(same->second) +
                     (is_quoted ? ", and was kept as text"
                                : ", which are the same number; to keep them apart, create the "
                                  "table with a TEXT column"));
    return is_quoted;
  }
  return false;
}

// Whether 1.200 may mean 1200: the file has decimal commas, and no point here rules that out.
// Semicolons alone only cause a note.
bool CsvTable::may_have_thousands(size_t column) {
  if (options_.has_decimal_comma || options_.has_thousands_comma) return false;
  const bool has_commas = !comma_number_.empty();
  if (!has_commas && !options_.has_semicolons) return false;
  std::string example;
  for (const CsvRow& row : rows_) {
    const auto& cell = row.cells[column];
    if (!cell || cell->find('.') == std::string::npos) continue;
    if (numeric_kind(with_point(*cell)) != Numeric::kInteger) return false;
    example = *cell;
  }
  if (example.empty()) return false;
  const std::string note =
      "column " + terminal_text(columns_[column].name) + " has " + example + ", and the file has ";
  if (without_thousands_commas(comma_number_) != comma_number_)
    notes_.push_back(note + comma_number_ + "; " + comma_advice(comma_number_));
  else
    notes_.push_back(note + (has_commas ? "decimal commas" : "semicolons") + "; if that means " +
                     with_point(example) + ", give --decimal-comma");
  return has_commas;
}

std::string CsvTable::type_of(size_t column) {
  size_t values = 0, integers = 0, reals = 0, with_commas = 0, fractions = 0, blobs = 0;
  size_t with_thousands = 0;
  const CsvRow* other = nullptr;  // the first row whose value is not a number
  for (const CsvRow& row : rows_) {
    const auto& cell = row.cells[column];
    const std::string_view text = cell ? trimmed(*cell) : "";
    if (options_.is_exact && (text != row.as_written(column) || blob_at(row, column)))
      return "TEXT";
    if (text.empty()) continue;
    ++values;
    if (blob_at(row, column)) ++blobs;
    const Numeric kind = numeric_kind(plain_number(text, options_));
    if (kind == Numeric::kInteger) ++integers;
    if (kind == Numeric::kReal) ++reals;
    if (kind == Numeric::kNo && other == nullptr) other = &row;
    if (kind == Numeric::kNo && is_decimal(text) && text.find('.') != std::string_view::npos)
      ++fractions;
    if (numeric_kind(with_point(text)) != Numeric::kNo) ++with_commas;
    if (numeric_kind(without_thousands_commas(text)) != Numeric::kNo) ++with_thousands;
  }
  if (values == 0) return "TEXT";
  if (blobs == values) return "BLOB";
  if (other == nullptr && (may_have_thousands(column) || has_codes(column))) return "TEXT";
  if (other == nullptr) return reals == 0 ? "INTEGER" : "REAL";
  const std::string name = "column " + terminal_text(columns_[column].name);
  if (with_thousands == values)
    notes_.push_back(name + " was kept as text; to have numbers, " +
                     comma_advice(trimmed(*other->cells[column])));
  else if (with_commas == values)
    notes_.push_back(name +
                     " may be numbers with decimal commas, and was kept as text; to have numbers, "
                     "give --decimal-comma");
  else if (integers + reals + fractions == values)
    notes_.push_back(name + " was kept as text, because a REAL would not keep " +
                     terminal_text(*other->cells[column]) +
                     " as written; to have numbers, create the table with a REAL column");
  else if (2 * (integers + reals) >= values)
    notes_.push_back(name + " was kept as text: most values are numbers, but line " +
                     std::to_string(other->line) + " has \"" +
                     terminal_text(*other->cells[column]) + "\"");
  else if (std::all_of(rows_.begin(), rows_.end(), [&](const CsvRow& row) {
             return !row.cells[column] || is_formatted_number(*row.cells[column]);
           }))
    notes_.push_back(name + " was kept as text, because \"" + terminal_text(*other->cells[column]) +
                     "\" has a unit or groups of digits; to have numbers, remove those");
  return "TEXT";
}

void CsvTable::choose_types() {
  for (size_t i = 0; i < columns_.size(); ++i) {
    columns_[i].type = type_of(i);
    if (has_numbers(columns_[i].type)) read_numbers(i);
    note_repairs(i);
  }
}

void CsvTable::note_repairs(size_t column) {
  const auto is_repaired = [column](const CsvRow& row) { return row.is_repaired(column); };
  const auto first = std::ranges::find_if(rows_, is_repaired);
  if (first == rows_.end()) return;
  has_repairs_ = true;
  if (has_numbers(columns_[column].type)) return;
  const auto more = std::count_if(first + 1, rows_.end(), is_repaired);
  notes_.push_back("line " + std::to_string(first->line) +
                   (more > 0 ? " (and " + std::to_string(more) + " more)" : "") + ": column " +
                   terminal_text(columns_[column].name) +
                   " has lost the blanks around a value, or the apostrophe before a formula; "
                   "--exact keeps them");
}

void CsvTable::check_unique(const std::vector<std::string>& names) const {
  std::vector<size_t> positions;
  for (const std::string& name : names) {
    const auto found = std::ranges::find(columns_, name, &TableColumn::name);
    if (found == columns_.end()) return;  // only the database knows its values
    positions.push_back(static_cast<size_t>(found - columns_.begin()));
  }
  std::unordered_map<std::string, const CsvRow*> seen;
  for (const CsvRow& row : rows_) {
    if (std::ranges::any_of(positions, [&](size_t i) { return !row.cells[i]; })) continue;
    std::string key;
    for (const size_t i : positions) put_text(key, row.cells[i].value_or(""));
    const CsvRow& first = *seen.try_emplace(std::move(key), &row).first->second;
    for (const size_t i : positions)
      if (first.as_written(i) != row.as_written(i))
        refuse_line(
            row.line,
            " would have the same " + terminal_text(columns_[i].name) + " as line " +
                std::to_string(first.line) +
                ", although they are written differently. Give --exact to keep "
                "the blanks and apostrophes of text, or correct one of them. Nothing was imported");
  }
}

// With --decimal-comma, 2.125 is 2125. That is doubtful next to a value such as 0.125 or 1.5.
void CsvTable::check_decimal_points(size_t column) {
  const CsvRow *fraction = nullptr, *thousands = nullptr;
  for (const CsvRow& row : rows_) {
    const std::string_view text = row.cells[column] ? trimmed(*row.cells[column]) : "";
    if (text.find('.') == std::string_view::npos || !is_decimal(text)) continue;
    const CsvRow*& first = with_point(text) == text ? fraction : thousands;
    if (first == nullptr) first = &row;
  }
  if (fraction == nullptr) return;
  const std::string name = "column " + terminal_text(columns_[column].name);
  const std::string example = "line " + std::to_string(fraction->line) + " has " +
                              std::string(trimmed(*fraction->cells[column]));
  if (thousands != nullptr)
    refuse_line(thousands->line, ": " + std::string(trimmed(*thousands->cells[column])) + " in " +
                                     name + " is ambiguous: with --decimal-comma its point " +
                                     "separates thousands, but " + example +
                                     ". Use one decimal separator in this column");
  notes_.push_back(example + " in " + name +
                   ", which was read with a decimal point despite --decimal-comma. In other " +
                   "columns, a value such as 2.125 is 2125");
}

void CsvTable::read_numbers(size_t column) {
  if (options_.has_decimal_comma) check_decimal_points(column);
  for (CsvRow& row : rows_) {
    auto& cell = row.cells[column];
    if (!cell || blob_at(row, column)) continue;
    const std::string_view text = trimmed(*cell);
    if (text.empty()) {
      cell.reset();
      continue;
    }
    std::string number = plain_number(text, options_);
    if (!is_decimal(number)) {
      const std::string advice = comma_advice(text);
      refuse_line(row.line, ": \"" + terminal_text(text) + "\" is not a number, and column " +
                                terminal_text(columns_[column].name) + " has numbers" +
                                (advice.empty() ? "" : "; ") + advice);
    }
    cell = std::move(number);
  }
}

void CsvTable::fit(const std::vector<TableColumn>& columns) {
  if (!options_.has_header && columns_.size() > columns.size())
    refuse_line(rows_.front().line, " has " + std::to_string(columns_.size()) +
                                        " values, and the table " + std::to_string(columns.size()) +
                                        " columns");
  for (size_t i = 0; i < columns_.size(); ++i) {
    const auto is_same = [&](const TableColumn& column) {
      return strcasecmp(column.name.c_str(), columns_[i].name.c_str()) == 0;
    };
    const auto found = options_.has_header ? std::find_if(columns.begin(), columns.end(), is_same)
                                           : columns.begin() + static_cast<std::ptrdiff_t>(i);
    if (found == columns.end())
      throw Failure(kUsage, "the table has no column " + terminal_text(columns_[i].name) +
                                ". The first line must be names of its columns; without such a "
                                "line, give --no-header");
    columns_[i] = *found;
    note_repairs(i);
    const auto is_number = [i](const CsvRow& row) { return is_decimal(row.cells[i].value_or("")); };
    if (found->type.empty() && std::any_of(rows_.begin(), rows_.end(), is_number))
      notes_.push_back("column " + terminal_text(found->name) +
                       " has no type, so its numbers are stored as text");
    if (has_numbers(found->type)) {
      may_have_thousands(i);  // called only for the note that it adds
      read_numbers(i);
    } else if (found->is_not_null) {
      for (CsvRow& row : rows_)
        if (!row.cells[i]) row.cells[i].emplace();
    }
  }
}

std::string CsvTable::packed(const CsvRow& row) const {
  std::string out;
  put_array(out, row.cells.size());
  for (size_t i = 0; i < row.cells.size(); ++i) {
    const auto& cell = row.cells[i];
    const bool may_be_blob =
        !options_.is_exact || strcasestr(columns_[i].type.c_str(), "BLOB") != nullptr;
    if (!cell)
      put_nil(out);
    else if (const auto blob = may_be_blob ? blob_at(row, i) : std::nullopt)
      put_blob(out, *blob);
    else if (numeric_kind(*cell) == Numeric::kReal && has_numbers(columns_[i].type))
      put_real(out, real_of(*cell));  // SQLite's own conversion may miss the last bit
    else
      put_text(out, *cell);
  }
  return out;
}

}  // namespace tools
