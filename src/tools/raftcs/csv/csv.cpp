// csv.cpp: see csv.hpp.
#include "raftcs/csv/csv.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/api.hpp"

namespace tools {

namespace {

std::string_view without_blanks(std::string_view text) {
  const size_t begin = std::min(text.find_first_not_of(' '), text.size());
  return text.substr(begin, text.find_last_not_of(' ') + 1 - begin);
}

class CsvReader {
 public:
  CsvReader(std::string_view text, char separator, const CsvOptions& options,
            bool has_quoting = true)
      : text_(text), separator_(separator), trims_(!options.is_exact), has_quoting_(has_quoting) {}
  CsvReader(TextPieces pieces, char separator, const CsvOptions& options, bool has_quoting = true)
      : text_(std::move(pieces)),
        separator_(separator),
        trims_(!options.is_exact),
        has_quoting_(has_quoting) {}

  // The first line with a cell that begins with a quote and does not end with one, or 0.
  size_t stray_quote_line() const { return stray_quote_line_; }

  // Reads the next row. Returns false at the end of the text.
  bool next(CsvRow& row) {
    text_.drop(std::exchange(at_, 0));
    if (!text_.has(at_)) return false;
    row.line = line_;
    row.cells.clear();
    row.are_quoted.clear();
    row.originals.clear();
    while (true) {
      const size_t begin = at_;
      std::optional<std::string> quoted = has_quoting_ ? quoted_cell() : std::nullopt;
      row.are_quoted.push_back(quoted.has_value());
      row.cells.push_back(quoted ? std::move(quoted) : plain_cell(begin));
      if (trims_ && !row.are_quoted.back()) trim_last_cell(row);
      if (!text_.has(at_) || text_[at_] != separator_) break;
      ++at_;
    }
    end_line();
    return true;
  }

 private:
  bool is_at_end_of_cell() {
    return !text_.has(at_) || text_[at_] == separator_ || text_[at_] == '\n' || text_[at_] == '\r';
  }

  std::optional<std::string> plain_cell(size_t begin) {
    while (!is_at_end_of_cell()) ++at_;
    if (at_ == begin) return std::nullopt;
    return std::string(text_.substr(begin, at_ - begin));
  }

  static void trim_last_cell(CsvRow& row) {
    const std::optional<std::string>& cell = row.cells.back();
    if (cell && (cell->starts_with(' ') || cell->ends_with(' ')))
      row.repair(row.cells.size() - 1, std::string(without_blanks(*cell)));
  }

  void skip_blanks() {
    while (trims_ && text_.has(at_) && text_[at_] == ' ' && separator_ != ' ') ++at_;
  }

  // Returns nullopt if the cell is not enclosed in quotes.
  std::optional<std::string> quoted_cell() {
    skip_blanks();
    if (!text_.has(at_) || text_[at_] != '"') return std::nullopt;
    const size_t begin = at_, begun = line_;
    std::string out;
    for (++at_; text_.has(at_); ++at_) {
      const char c = text_[at_];
      if (c == '"' && (!text_.has(++at_) || text_[at_] != '"')) {
        skip_blanks();
        if (is_at_end_of_cell()) return out;
        break;
      }
      if (c == '\n' || (c == '\r' && text_.substr(at_ + 1, 1) != "\n")) ++line_;
      out += c;
    }
    // A cell such as `"Heroes" live` is taken literally. Tab-separated files often have no quoting
    // at all.
    const bool is_one_cell =
        text_.has(at_) && line_ == begun && out.find(separator_) == std::string::npos;
    if (is_one_cell || separator_ == '\t') {
      if (stray_quote_line_ == 0) stray_quote_line_ = begun;
      has_quoting_ = separator_ != '\t';
      at_ = begin;
      line_ = begun;
      return std::nullopt;
    }
    throw Failure(kUsage, "line " + std::to_string(begun) +
                              " has a double quote that is never closed; write a literal quote "
                              "twice, inside a quoted field");
  }

  void end_line() {
    if (text_.has(at_) && text_[at_] == '\r') ++at_;
    if (text_.has(at_) && text_[at_] == '\n') ++at_;
    ++line_;
  }

  TextWindow text_;
  char separator_;
  bool trims_;
  bool has_quoting_;
  size_t stray_quote_line_ = 0;
  size_t at_ = 0;
  size_t line_ = 1;
};

// Returns the leading `sep=;` line that some spreadsheets write, or an empty string.
std::string_view separator_line(std::string_view text) {
  if (!text.starts_with("sep=") || text.size() < 6 || (text[5] != '\n' && text[5] != '\r'))
    return {};
  return text.substr(
      0, text.find('\n') == std::string_view::npos ? text.find('\r') + 1 : text.find('\n') + 1);
}

// Returns the number of cells in each of the first rows.
std::vector<size_t> cell_counts(std::string_view text, char separator) {
  constexpr size_t kRowsLookedAt = 20;
  CsvReader reader(text, separator, {});
  std::vector<size_t> counts;
  try {
    for (CsvRow row; counts.size() < kRowsLookedAt && reader.next(row);)
      if (!row.is_empty()) counts.push_back(row.cells.size());
  } catch (const Failure&) {  // an unterminated quote is reported later, by read_csv()
    return {};
  }
  return counts;
}

// Returns the number of cells if the first rows all have the same number, and otherwise 0.
size_t common_cells(std::string_view text, char separator) {
  const std::vector<size_t> counts = cell_counts(text, separator);
  const auto [least, most] = std::minmax_element(counts.begin(), counts.end());
  return counts.empty() || *least != *most ? 0 : *least;
}

std::string shown_separator(char separator) {
  return separator == '\t' ? "tab" : std::string{'\'', separator, '\''};
}

void add_note(CsvNotes* notes, std::string note) {
  if (notes != nullptr) notes->push_back(std::move(note));
}

std::string stray_quote_note(size_t line, char separator) {
  return "line " + std::to_string(line) +
         " has a double quote that does not enclose its value, so " +
         (separator == '\t' ? "all" : "such") + " quotes were imported as written";
}

// Guesses the separator when the rows have different lengths.
char most_frequent_separator(std::string_view text, CsvNotes* notes) {
  constexpr std::string_view kSeparators = ",;\t|";
  constexpr size_t kBytesLookedAt = 4'000;
  const std::string_view first = text.substr(0, kBytesLookedAt);
  const auto rank = [&](char c) {  // prefers a separator that occurs in the first row
    const std::vector<size_t> counts = cell_counts(text, c);
    return std::pair(!counts.empty() && counts[0] > 1, std::count(first.begin(), first.end(), c));
  };
  const char best = *std::max_element(kSeparators.begin(), kSeparators.end(),
                                      [&](char a, char b) { return rank(a) < rank(b); });
  // If most rows contain the separator, the first line is a title rather than the name of the only
  // column.
  const std::vector<size_t> counts = cell_counts(text, best);
  const auto single = static_cast<size_t>(std::count(counts.begin(), counts.end(), size_t{1}));
  if (counts.empty() || counts[0] > 1 || 2 * single <= counts.size()) return best;
  if (text.find_first_of(kSeparators) != std::string_view::npos)
    add_note(notes, "the first line has no separator, so each line was read as one value");
  return kNoSeparator;
}

std::vector<CsvRow> all_rows(CsvReader&& reader, size_t* stray_quote_line) {
  std::vector<CsvRow> rows;
  for (CsvRow row; reader.next(row);) rows.push_back(std::move(row));
  // In a single-column file, sqlite3 and psql write NULL as an empty line.
  const auto is_blank = [](const CsvRow& row) { return row.is_empty() && row.cells.size() == 1; };
  while (!rows.empty() && is_blank(rows.back())) rows.pop_back();
  if (std::any_of(rows.begin(), rows.end(), [](const CsvRow& row) { return row.cells.size() > 1; }))
    std::erase_if(rows, is_blank);
  if (stray_quote_line != nullptr) *stray_quote_line = reader.stray_quote_line();
  return rows;
}

}  // namespace

bool CsvRow::is_empty() const {
  return std::none_of(cells.begin(), cells.end(),
                      [](const auto& cell) { return cell.has_value(); });
}

bool CsvRow::is_repaired(size_t column) const {
  return column < originals.size() && !originals[column].empty();
}

std::string_view CsvRow::as_written(size_t column) const {
  if (is_repaired(column)) return originals[column];
  const std::optional<std::string>& cell = cells[column];
  return cell ? *cell : std::string_view();
}

void CsvRow::repair(size_t column, std::string text) {
  originals.resize(cells.size());
  if (!is_repaired(column)) originals[column] = cells[column].value_or("");
  cells[column] = text.empty() ? std::nullopt : std::optional(std::move(text));
}

void CsvRow::erase(size_t column) {
  const auto erase_in = [column](auto& list) {
    if (column < list.size()) list.erase(list.begin() + static_cast<std::ptrdiff_t>(column));
  };
  erase_in(cells);
  erase_in(are_quoted);
  erase_in(originals);
}

char named_separator(std::string_view name) {
  constexpr std::pair<std::string_view, char> kNamed[] = {{"\\t", '\t'},  {"tab", '\t'},
                                                          {"comma", ','}, {"semicolon", ';'},
                                                          {"space", ' '}, {"none", kNoSeparator}};
  for (const auto& [word, separator] : kNamed)
    if (name == word) return separator;
  if (name.size() > 1) name = without_blanks(name);
  if (name.size() == 1 && name.find_first_of("\"\r\n") != 0) return name[0];
  throw Failure(kUsage,
                "--separator takes one ASCII character other than a quote or a line end, or one of "
                "tab, comma, semicolon, space and none");
}

char csv_separator(std::string_view text, const CsvOptions& options, CsvNotes* notes) {
  const std::string_view said = separator_line(text);
  if (!said.empty()) return said[4];
  std::string fitting = "\t;,|";  // values have a comma more often than a tab or a semicolon
  std::erase_if(fitting, [&](char c) { return common_cells(text, c) < 2; });
  if (fitting.empty()) return most_frequent_separator(text, notes);
  if (options.has_decimal_comma && fitting.size() > 1) std::erase(fitting, ',');
  const auto better = [&](char a, char b) { return common_cells(text, a) < common_cells(text, b); };
  const char best = *std::max_element(fitting.begin(), fitting.end(), better);
  std::erase(fitting, best);
  if (!fitting.empty())
    add_note(notes, "values were split at " + shown_separator(best) + ", but " +
                        shown_separator(fitting[0]) + " would fit too; --separator chooses");
  return best;
}

std::vector<CsvRow> read_csv(std::string_view text, char separator, const CsvOptions& options,
                             CsvNotes* notes) {
  const std::string_view said = separator_line(text);
  text.remove_prefix(said.size());
  const size_t lines_before = said.empty() ? 0 : 1;
  size_t stray = 0;
  std::vector<CsvRow> rows = all_rows(CsvReader(text, separator, options), &stray);
  if (stray != 0 && separator == '\t')
    rows = all_rows(CsvReader(text, separator, options, false), nullptr);
  if (stray != 0) add_note(notes, stray_quote_note(stray + lines_before, separator));
  for (CsvRow& row : rows) row.line += lines_before;

  const auto is_empty = [](const CsvRow& row) { return row.is_empty(); };
  if (options.has_header)
    rows.erase(rows.begin(), std::find_if_not(rows.begin(), rows.end(), is_empty));
  const auto empty = std::find_if(rows.begin(), rows.end(), is_empty);
  if (options.keeps_empty_rows || empty == rows.end()) return rows;
  add_note(notes, "rows without any value were left out, the first at line " +
                      std::to_string(empty->line) + "; --keep-empty-rows imports them as NULL");
  std::erase_if(rows, is_empty);
  return rows;
}

CsvStream stream_csv(const std::function<TextPieces()>& open, char separator,
                     const CsvOptions& options, CsvNotes* notes) {
  // A stray quote anywhere decides how all lines of a tab-separated file are read.
  CsvRow skipped;
  size_t stray = 0;
  if (separator == '\t' || notes != nullptr) {
    CsvReader scout(open(), separator, options);
    while (stray == 0 && scout.next(skipped)) stray = scout.stray_quote_line();
  }
  if (stray != 0) add_note(notes, stray_quote_note(stray, separator));
  const auto reader =
      std::make_shared<CsvReader>(open(), separator, options, stray == 0 || separator != '\t');
  if (!separator_line(TextWindow(open()).substr(0, 8)).empty()) reader->next(skipped);
  return [reader](CsvRow& row) {
    while (reader->next(row))
      if (!row.is_empty()) return true;
    return false;
  };
}

}  // namespace tools
