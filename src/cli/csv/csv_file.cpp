// csv_file.cpp: see csv_file.hpp.
#include "cli/csv/csv_file.hpp"

#include <algorithm>
#include <clocale>
#include <cstdlib>
#include <cwctype>
#include <utility>

#include "cli/csv/csv_numbers.hpp"
#include "raftcs_detail/byte_order_mark.hpp"

namespace tools {

namespace {

// Recognizes 2026-01-31, and that date with a time.
bool is_iso_date(std::string_view text) {
  return text.size() >= 10 && text.find_first_not_of("0123456789") == 4 && text[4] == '-' &&
         text[7] == '-' && text.find_first_not_of("0123456789-+:. TZ") == std::string_view::npos;
}

// Recognizes 1,50 also with a unit or sign around it, as in -1,50 kg and 5,-, but not in JSON.
bool has_decimal_comma(std::string_view text) {
  const size_t comma = text.find(',');
  if (comma == std::string_view::npos || text[0] == '[' || text[0] == '{') return false;
  text.remove_prefix(text.find_last_not_of("0123456789.,", comma) + 1);
  const std::string_view number = text.substr(0, text.find_first_not_of("0123456789.,"));
  return !text.substr(number.size() - 1).starts_with(", ") &&
         is_decimal(with_point(number.substr(number.find_first_not_of('.'))));
}

std::wstring folded_name(std::string_view name) {
  static const locale_t kUtf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  const std::string bare(without_blanks(name));
  std::wstring wide(bare.begin(), bare.end());
  const locale_t before = uselocale(kUtf8);
  wide.resize(std::min(wide.size(), std::mbstowcs(wide.data(), bare.c_str(), wide.size())));
  for (wchar_t& c : wide)
    c = c == ' ' || c == '-' || c == '.'
            ? L'_'
            : static_cast<wchar_t>(std::towupper(static_cast<wint_t>(c)));
  uselocale(before);
  return wide;
}

}  // namespace

std::optional<size_t> position_of_name(const std::vector<std::string>& names,
                                       const std::string& name) {
  auto found = std::ranges::find(names, name);
  if (found == names.end() && std::ranges::count(names, folded_name(name), folded_name) == 1)
    found = std::ranges::find(names, folded_name(name), folded_name);
  if (found == names.end()) return std::nullopt;
  return static_cast<size_t>(found - names.begin());
}

// What the rows reveal about the file.
struct CsvFile::Survey {
  struct Column {
    size_t first_used_line = 0;
    bool has_only_dates = true;
    bool has_decimal_point = false;  // as in 0.125 or 1.5, which cannot be thousands
  };
  std::vector<Column> columns;
  size_t cells_min = SIZE_MAX;
  bool is_padded = true, has_decimal_commas = false, quotes_all = true;

  void add(const CsvRow& row) {
    cells_min = std::min(cells_min, row.cells.size());
    if (columns.empty()) columns.resize(row.cells.size());
    for (size_t i = 0; i < std::min(row.cells.size(), columns.size()); ++i) {
      const CsvCell& cell = row.cells[i];
      quotes_all = quotes_all && cell.is_quoted;
      // People omit the blank before a double quote, because many readers cannot skip it.
      if (i > 0 && !cell.is_quoted && !cell.text.empty() && cell.text[0] != ' ') is_padded = false;
      const std::string_view text = without_blanks(cell.text);
      if (text.empty()) continue;
      Column& column = columns[i];
      if (column.first_used_line == 0) column.first_used_line = row.line;
      column.has_only_dates = column.has_only_dates && is_iso_date(text);
      if (!column.has_decimal_point && text.find('.') != std::string_view::npos)
        column.has_decimal_point = is_decimal(text) && with_point(text) == text;
      has_decimal_commas = has_decimal_commas || has_decimal_comma(text);
    }
  }
};

CsvFile::CsvFile(TextSource source, const CsvOptions& options)
    : source_(std::move(source)), options_(options), dialect_(csv_dialect(source_, options)) {
  Survey found = survey();
  if (const size_t stray = reader_->stray_quote_line()) {
    dialect_.has_quoting = dialect_.separator != '\t';
    notes_.push_back("line " + std::to_string(stray) +
                     " has a double quote that does not enclose its value, so " +
                     (dialect_.has_quoting ? "such" : "all") + " quotes are kept as written");
    if (!dialect_.has_quoting) found = survey();
  }
  dialect_.is_padded = found.is_padded && !dialect_.is_exact && dialect_.separator != ' ';
  choose_columns(found);
}

CsvFile::Survey CsvFile::survey() {
  rewind();
  Survey found{.columns = std::vector<Survey::Column>(header_.cells.size()),
               .is_padded = header_.is_padded || !options_.has_header};
  for (CsvRow row; next_kept(row);) {
    if (dialect_.has_quoting && dialect_.separator == '\t' && reader_->stray_quote_line() != 0)
      break;
    found.add(row);
  }
  return found;
}

void CsvFile::choose_columns(const Survey& found) {
  const char separator = dialect_.separator;
  // A program that separates values with commas writes no decimal commas.
  const bool may_group_with_points =
      separator == ';' || (found.has_decimal_commas && !(dialect_.is_exact && separator == ','));
  const bool may_keep_quotes = (separator == '\t' || separator == '|') && !found.quotes_all;
  bool has_name = false;
  for (size_t i = 0; i < found.columns.size(); ++i) {
    const Survey::Column& seen = found.columns[i];
    std::string name = options_.has_header ? column_name(header_, i, options_) : "";
    if (options_.has_header && name.empty() && seen.first_used_line == 0) continue;
    // pandas and R leave the leading columns of row labels without a name.
    if (name.empty() && has_name)
      refuse_line(header_.line, " has no name for column " + std::to_string(i + 1) +
                                    ", which line " + std::to_string(seen.first_used_line) +
                                    " has a value for. The first line must be the names of the "
                                    "columns, without a title above");
    has_name = !name.empty();
    if (!has_name) name = "column" + std::to_string(i + 1);
    columns_.push_back({.name = name,
                        .label = "column " + value_excerpt(name),
                        .position = i,
                        .may_group_with_points = may_group_with_points && !seen.has_decimal_point,
                        .may_have_escapes = separator == '\t',
                        .may_keep_quotes = may_keep_quotes,
                        .may_quote_null = found.quotes_all,
                        .has_only_dates = seen.has_only_dates && seen.first_used_line != 0});
  }
  // Unless all rows end with a separator, an extra cell means that a value was split.
  cells_max_ = std::max(found.columns.size(), found.cells_min);
  if (separator == kNoSeparator && options_.separator.empty() && !dialect_.is_exact)
    notes_.emplace_back("the first line has no separator, so each line is one value");
}

void CsvFile::rewind() {
  reader_.emplace(source_, dialect_);
  while (options_.has_header && reader_->next(header_))
    if (!reader_->is_empty(header_)) return;
  header_.cells.clear();
}

bool CsvFile::next_kept(CsvRow& row) {
  while (reader_->next(row)) {
    if (!reader_->is_empty(row)) return true;
    // An empty line is a row only in a file with one column, where it is how psql writes NULL.
    const size_t width = options_.has_header ? header_.cells.size() : columns_.size();
    if (row.cells.size() == 1 && width != 1) continue;
    if (options_.keeps_empty_rows) return true;
    if (first_empty_line_ == 0) first_empty_line_ = row.line;
  }
  return false;
}

bool CsvFile::next(CsvRow& row) {
  if (columns_.empty() || !next_kept(row)) return false;
  check_width(row);
  if (!dialect_.is_exact && repeats_header(row))
    refuse_line(row.line,
                " repeats the header, or begins another file with a byte order mark. Import each "
                "file separately, or give --exact if the line is a row");
  return true;
}

void CsvFile::check_width(const CsvRow& row) const {
  const size_t size = row.cells.size(), wanted = columns_.back().position + 1;
  bool is_long = size > cells_max_;
  for (size_t i = wanted; i < size; ++i)
    is_long = is_long || !without_blanks(row.cells[i].text).empty();
  if (size >= wanted && !is_long) return;
  const auto missing = std::ranges::lower_bound(columns_, size, {}, &CsvColumn::position);
  refuse_line(row.line,
              " has " + std::to_string(size) + " values for " + std::to_string(wanted) +
                  " columns. " +
                  (is_long ? "Put double quotes around a value that contains the separator, and "
                             "remove any title above the names of the columns"
                           : "Either the row is cut off before " + missing->label +
                                 ", or values are empty. Check that the file is complete, and "
                                 "write a separator for each empty value") +
                  (wanted == 1 ? ". If the file has one column, give --separator none" : ""));
}

// Joined files have several headers, each perhaps after a byte order mark.
bool CsvFile::repeats_header(const CsvRow& row) const {
  const std::string& first = row.cells[0].text;
  if (raftcs::detail::without_utf8_mark(first).size() != first.size()) return true;
  return options_.has_header && std::ranges::all_of(columns_, [&](const CsvColumn& column) {
           return row.cells[column.position].text == header_.cells[column.position].text;
         });
}

}  // namespace tools
