// csv.cpp: see csv.hpp.
#include "cli/csv/csv.hpp"

#include <strings.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <tuple>

namespace tools {

namespace {

// Some spreadsheets write the line `sep=;` first.
std::optional<char> declared_separator(TextWindow& text) {
  const std::string_view start = text.substr(0, 6);
  const bool is_declared = start.starts_with("sep=") && start.find_first_of("\r\n") == 5;
  return is_declared ? std::optional(start[4]) : std::nullopt;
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

std::string shown_separator(char separator) {
  return separator == '\t' ? "tab" : std::string{'\'', separator, '\''};
}

// How a separator divides the first rows.
struct SeparatorFit {
  char separator;
  size_t line = 0, cells = 0;  // of the first row
  size_t rows = 0, split_rows = 0;
  bool is_even = true;

  bool fits() const { return cells > 1 && is_even; }
  auto rank() const { return std::tuple(fits(), cells, split_rows); }
};

SeparatorFit try_separator(const TextSource& source, char separator) {
  constexpr size_t kRowsLookedAt = 20;
  SeparatorFit fit{.separator = separator};
  CsvReader reader(source, {.separator = separator});
  try {
    for (CsvRow row; fit.rows < kRowsLookedAt && reader.next(row);) {
      if (reader.is_empty(row)) continue;
      if (fit.rows++ == 0) {
        fit.line = row.line;
        // The quotes of "a","b;c" are stray for a semicolon.
        const bool is_misquoted =
            reader.stray_quote_line() != 0 && row.cells[0].text.starts_with('"');
        fit.cells = is_misquoted ? 1 : row.cells.size();
      }
      if (row.cells.size() > 1) ++fit.split_rows;
      if (row.cells.size() != fit.cells) fit.is_even = false;
    }
  } catch (const Failure&) {  // If this is the separator, reading the file reports the fault.
    fit.is_even = false;
  }
  return fit;
}

char detected_separator(const TextSource& source, const CsvOptions& options) {
  std::vector<SeparatorFit> all;
  for (const char each : {',', ';', '\t', '|'}) all.push_back(try_separator(source, each));
  const SeparatorFit comma = all[0], tab = all[2];
  const bool is_tsv =
      strcasecmp(std::filesystem::path(options.file_name).extension().c_str(), ".tsv") == 0;
  if (is_tsv && tab.cells > 1) return '\t';
  if (options.notation == NumberNotation::decimal_comma) all.erase(all.begin());
  std::ranges::stable_sort(all, std::greater(), &SeparatorFit::rank);
  const SeparatorFit& best = all[0];
  if (all[1].fits())
    refuse_line(best.line, " and the next lines can be split at " +
                               shown_separator(best.separator) + " or at " +
                               shown_separator(all[1].separator) + "; choose with --separator");
  if (best.cells > 1) return best.separator;
  if (comma.cells > 1) return ',';
  // If most rows have a separator, the first line may be a title. Splitting refuses such a file.
  const SeparatorFit& body = is_tsv ? tab : best;
  const bool may_have_title = options.writer != CsvWriter::exact && 2 * body.split_rows > body.rows;
  return may_have_title ? body.separator : kNoSeparator;
}

}  // namespace

std::string_view without_blanks(std::string_view text) {
  const auto is_blank = [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; };
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

CsvDialect csv_dialect(const TextSource& source, const CsvOptions& options) {
  CsvDialect dialect{.is_exact = options.writer != CsvWriter::unknown};
  TextWindow text(source());
  if (!options.separator.empty())
    dialect.separator = named_separator(options.separator);
  else if (const std::optional<char> declared = declared_separator(text))
    dialect.separator = *declared;
  else if (options.writer != CsvWriter::raftcs)
    dialect.separator = detected_separator(source, options);
  return dialect;
}

CsvReader::CsvReader(const TextSource& source, const CsvDialect& dialect)
    : text_(source()), dialect_(dialect) {
  if (declared_separator(text_)) at_ = text_.substr(5, 2) == "\r\n" ? 7 : 6;
}

bool CsvReader::is_empty(const CsvRow& row) const {
  return std::ranges::all_of(row.cells, [this](const CsvCell& cell) {
    return !cell.is_quoted && (dialect_.is_exact ? cell.text : without_blanks(cell.text)).empty();
  });
}

bool CsvReader::next(CsvRow& row) {
  text_.drop(std::exchange(at_, 0));
  if (!text_.has(0)) return false;
  row.line = text_.line();
  row.is_padded = true;
  size_t count = 0;
  while (true) {
    if (count == row.cells.size()) row.cells.emplace_back();  // the others keep their buffers
    CsvCell& cell = row.cells[count++];
    const size_t begin = at_;
    cell.is_quoted = dialect_.has_quoting && read_quoted(cell.text);
    if (!cell.is_quoted) {
      for (at_ = begin; !is_at_cell_end();) ++at_;
      cell.text = text_.substr(begin, at_ - begin);
    }
    if (is_at_line_end()) break;
    ++at_;
    if (!is_at(' ') && !is_at_line_end()) row.is_padded = false;
    if (dialect_.is_padded && is_at(' ')) ++at_;
  }
  row.cells.resize(count);
  if (is_at('\r')) ++at_;
  if (is_at('\n')) ++at_;
  return true;
}

void CsvReader::skip_blanks() {
  while (!dialect_.is_exact && dialect_.separator != ' ' && is_at(' ')) ++at_;
}

// Returns false if the cell is not enclosed in quotes.
bool CsvReader::read_quoted(std::string& out) {
  skip_blanks();
  if (!is_at('"')) return false;
  const size_t begin = at_;
  out.clear();
  for (++at_; text_.has(at_); ++at_) {
    const char c = text_[at_];
    if (c == '"' && (!text_.has(++at_) || text_[at_] != '"')) {
      skip_blanks();
      if (is_at_cell_end()) return true;
      break;
    }
    out += c;
  }
  const size_t line =
      text_.line() + static_cast<size_t>(std::ranges::count(text_.substr(0, begin), '\n'));
  // A cell such as `"Heroes" live` is taken literally. Tab-separated files often have no quoting
  // at all, but one that ends inside the line of an open quote may be cut off.
  const bool is_one_line = out.find_first_of("\r\n") == std::string::npos;
  const bool is_one_cell = is_one_line && out.find(dialect_.separator) == std::string::npos;
  if (dialect_.separator == '\t' ? is_one_line && !text_.has(at_) : !is_one_cell || !text_.has(at_))
    refuse_line(line,
                " has a double quote that is never closed; write a literal quote twice, inside a "
                "quoted field");
  if (stray_quote_line_ == 0) stray_quote_line_ = line;
  return false;
}

}  // namespace tools
