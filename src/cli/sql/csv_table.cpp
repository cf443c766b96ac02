// csv_table.cpp: see csv_table.hpp.
#include "cli/sql/csv_table.hpp"

#include <strings.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <deque>
#include <tuple>
#include <utility>

#include "cli/csv/csv_numbers.hpp"
#include "cli/sql/sql_output.hpp"
#include "cli/table/row_repeats.hpp"
#include "tools/common/packing.hpp"
#include "tools/common/text.hpp"

namespace tools {

namespace {

size_t digits_at(std::string_view text) {
  return std::min(text.find_first_not_of("0123456789"), text.size());
}

double real_of(std::string_view text) { return std::strtod(std::string(text).c_str(), nullptr); }

std::optional<int64_t> int64_of(std::string_view text) {
  if (text.starts_with('+')) text.remove_prefix(1);
  int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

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
  if (whole == text.size()) return int64_of(all) && all != "-0" ? Numeric::kInteger : Numeric::kNo;
  // Require a sign in the exponent, because 12E3 is more likely a product code.
  const size_t exponent = text.find_first_of("eE");
  if (exponent != std::string_view::npos) {
    const std::string_view power = text.substr(exponent + 1);
    const bool is_signed = power.size() > 1 && (power[0] == '+' || power[0] == '-');
    if (!is_signed || digits_at(power.substr(1)) + 1 != power.size()) return Numeric::kNo;
    text = text.substr(0, exponent);
    if (const double real = real_of(all); std::isinf(real) || (real == 0 && real_of(text) != 0))
      return Numeric::kNo;
    if (whole == text.size()) return Numeric::kReal;
  }
  const std::string_view behind = text.substr(whole + 1);
  const bool is_real = text[whole] == '.' && !behind.empty() &&
                       digits_at(behind) == behind.size() &&
                       (exponent != std::string_view::npos || fits_real(text, behind.size()));
  return is_real ? Numeric::kReal : Numeric::kNo;
}

// Only an unquoted cell is a blob literal, because `-o csv` quotes a string that looks like one.
std::optional<std::string> blob_of_cell(const CsvCell& cell) {
  return cell.is_quoted ? std::nullopt : blob_of_literal(cell.text);
}

// Finds the type that keeps all values of a new column.
class ColumnProfile {
 public:
  void add(const CsvCell& cell, size_t line, const CsvOptions& options) {
    const bool is_exact = options.writer != CsvWriter::unknown && !options.trims;
    const std::string_view text = is_exact ? cell.text : without_blanks(cell.text);
    if (text.empty()) return;
    ++values_;
    if (options.writer != CsvWriter::exact && blob_of_cell(cell)) ++blobs_;
    const std::string plain = plain_number(text, options.notation);
    const bool has_wrong_point = options.notation == NumberNotation::decimal_comma &&
                                 plain == text && plain.find('.') != std::string::npos;
    const bool is_string = options.writer == CsvWriter::raftcs && cell.is_quoted;
    const Numeric kind = has_wrong_point || is_string ? Numeric::kNo : numeric_kind(plain);
    if (kind == Numeric::kNo) {
      if (others_++ == 0) std::tie(other_, other_line_) = std::pair(text, line);
      return;
    }
    if (kind == Numeric::kReal) ++reals_;
    // A number with a comma may need its quotes.
    if (!cell.is_quoted || text.find(',') != std::string_view::npos) has_bare_number_ = true;
    if (others_ > 0) return;
    const int64_t integer = kind == Numeric::kInteger ? int64_of(plain).value_or(0) : 0;
    if (integer > (int64_t{1} << 53) || integer < -(int64_t{1} << 53)) large_integer_ = plain;
    const double real = kind == Numeric::kReal ? real_of(plain) : static_cast<double>(integer);
    if (plain.find('+') != std::string::npos && real == std::trunc(real) && rounded_++ == 0)
      rounded_line_ = line;
    numbers_.push_back({std::bit_cast<uint64_t>(real), std::hash<std::string>()(plain), line});
  }

  bool has_bare_number() const { return has_bare_number_; }

  // Sets `why` if the user may not expect text.
  const char* type(bool file_has_bare_numbers, CsvWriter writer, std::string& why) {
    if (values_ == 0) return "TEXT";
    // Unless the writer is known, a column without a type has its blob literals refused.
    if (blobs_ == values_) return writer == CsvWriter::raftcs ? "BLOB" : "";
    if (others_ > 0) {
      const std::string advice = comma_advice(other_);
      const bool has_digits = other_.find_first_of("0123456789") != std::string::npos &&
                              std::ranges::none_of(other_, [](char c) {
                                return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
                              });
      if (writer == CsvWriter::raftcs ? others_ < values_ : 2 * others_ <= values_ || has_digits)
        why = "line " + std::to_string(other_line_) + " has \"" + value_excerpt(other_) +
              "\", which a number would not keep as written" + (advice.empty() ? "" : "; ") +
              advice;
      return "TEXT";
    }
    if (!has_bare_number_ && file_has_bare_numbers)
      why = "its values are in quotes, unlike other numbers";
    else if (reals_ > 0 && reals_ == rounded_ && reals_ < values_ && writer != CsvWriter::raftcs)
      why = "line " + std::to_string(rounded_line_) +
            " has an exponent among integers, so a spreadsheet may have rounded it";
    else if (reals_ > 0)
      why = loss_as_real();
    return !why.empty() ? "TEXT" : reals_ > 0 ? "REAL" : "INTEGER";
  }

 private:
  struct Number {
    uint64_t bits, spelling;
    size_t line;
  };

  std::string loss_as_real() {
    if (!large_integer_.empty()) return "a REAL may round " + large_integer_;
    std::sort(numbers_.begin(), numbers_.end(),
              [](const Number& a, const Number& b) { return a.bits < b.bits; });
    const auto same = std::ranges::adjacent_find(numbers_, [](const Number& a, const Number& b) {
      return a.bits == b.bits && a.spelling != b.spelling;
    });
    if (same == numbers_.end()) return {};
    const auto [first, second] = std::minmax(same[0].line, same[1].line);
    return "lines " + std::to_string(first) + " and " + std::to_string(second) +
           " have different cells that would become the same number. To have numbers, create the "
           "table with a REAL column";
  }

  size_t values_ = 0, others_ = 0, blobs_ = 0, reals_ = 0;
  size_t rounded_ = 0, rounded_line_ = 0;  // whole numbers with an exponent, such as 4.1E+12
  bool has_bare_number_ = false;
  std::string other_, large_integer_;  // `other_` is the first value that is not a number
  size_t other_line_ = 0;
  std::deque<Number> numbers_;
};

// What a declared type says about its values. The order of the tests is that of SQLite's affinity.
// In a column of the kinds `word` and `other`, SQLite converts text that looks like a number.
enum class Declared { integer, text, blob, real, decimal, word, other, none };
Declared declared_by(const std::string& type) {
  static constexpr std::pair<const char*, Declared> kParts[] = {
      {"INT", Declared::integer}, {"CHAR", Declared::text}, {"CLOB", Declared::text},
      {"TEXT", Declared::text},   {"BLOB", Declared::blob}, {"REAL", Declared::real},
      {"FLOA", Declared::real},   {"DOUB", Declared::real}, {"NUM", Declared::decimal},
      {"DEC", Declared::decimal}, {"DATE", Declared::word}, {"TIME", Declared::word},
      {"BOOL", Declared::word}};
  for (const auto& [part, declared] : kParts)
    if (strcasestr(type.c_str(), part) != nullptr) return declared;
  return is_any_word(type, {"", "any"}) ? Declared::none : Declared::other;
}

struct SqlCell {
  // A `number` may be sent as text, which its column converts. An `integer` is sent as such.
  enum class Kind { null, text, number, integer, blob } kind = Kind::null;
  std::string text{};  // the bytes of a blob
};

// Converts the cells of one column. Throws WrongArguments.
struct SqlCellReader {
  const CsvColumn& column;
  const TableColumn& target;
  const Declared declared;
  const CsvOptions& options;
  ValueInput& notes;
  const bool has_numbers =
      declared == Declared::integer || declared == Declared::real || declared == Declared::decimal;

  SqlCell read(const CsvCell& cell) const {
    using Kind = SqlCell::Kind;
    if (std::optional<std::string> bytes = blob(cell)) return {Kind::blob, std::move(*bytes)};
    const std::string_view bare = without_blanks(cell.text);
    const bool is_own = options.writer == CsvWriter::raftcs;
    const bool converts = has_numbers || declared == Declared::word || declared == Declared::other;
    if (converts && (has_numbers && !is_own ? !bare.empty() : is_decimal(bare)))
      return {Kind::number, number(bare)};
    if (is_own && declared != Declared::text && !cell.is_quoted)
      if (const Numeric kind = numeric_kind(cell.text); kind != Numeric::kNo)
        return {kind == Numeric::kInteger ? Kind::integer : Kind::number, cell.text};
    const bool is_text = is_own || (!has_numbers && declared != Declared::word);
    if (cell.is_null() || (bare.empty() && (!is_text || (options.trims && !cell.is_quoted)))) {
      if (!target.is_required) return {};
      if (is_text && !is_own) return {Kind::text};
      require_default(column, !target.default_sql.empty(), options);
      return {};  // the INSERT statement fills in the default
    }
    if (declared == Declared::none && !is_own && is_decimal(bare))
      notes.warn(column.label, bare, "is stored as text, because the column has no type");
    const bool is_date = column.has_only_dates && options.writer == CsvWriter::unknown;
    if (!is_text || (is_date && !cell.is_quoted))
      return {Kind::text,
              std::string(cell_text({std::string(bare), cell.is_quoted}, column, options, notes))};
    return {Kind::text, std::string(cell_text(cell, column, options, notes))};
  }

  std::optional<std::string> blob(const CsvCell& cell) const {
    std::optional<std::string> bytes = blob_of_cell(cell);
    if (options.writer == CsvWriter::raftcs) return bytes;
    if (declared == Declared::blob) refuse_python_bytes(cell.text, column);
    if (declared == Declared::blob)  // PostgreSQL writes \x00ff
      return cell.text.starts_with("\\x") ? from_hex(cell.text.substr(2)) : bytes;
    if (!bytes || options.writer == CsvWriter::exact) return std::nullopt;
    if (declared != Declared::text)
      refuse_cell(column, cell.text,
                  "is that text, or a blob. --exact keeps the text, and --raftcs-csv reads a blob");
    notes.warn(column.label, cell.text, "is stored as text. --raftcs-csv reads it as a blob");
    return std::nullopt;
  }

  std::string number(std::string_view text) const {
    const NumberTarget kind = declared == Declared::real      ? NumberTarget::real
                              : declared == Declared::integer ? NumberTarget::integer
                                                              : NumberTarget::decimal;
    std::string plain = cell_number(text, kind, column, options);
    if (!has_numbers && numeric_kind(plain) == Numeric::kNo)
      refuse_cell(column, text,
                  "is that text, or a number, which SQLite stores in a column of type " +
                      target.type + ". Use a TEXT column, or write a plain number");
    if (kind != NumberTarget::real && plain.size() > 18 && numeric_kind(plain) == Numeric::kNo &&
        !int64_of(plain) && plain.find_last_not_of("0.") > 17)
      refuse_cell(column, text,
                  "has more digits than SQLite keeps. Use a TEXT column, or a REAL one to round");
    return plain;
  }
};

void put_cell(std::string& out, const SqlCell& value) {
  using Kind = SqlCell::Kind;
  if (value.kind == Kind::null)
    put_nil(out);
  else if (value.kind == Kind::blob)
    put_blob(out, value.text);
  else if (value.kind == Kind::integer)
    put_integer(out, int64_of(value.text).value_or(0));
  else if (value.kind == Kind::number && numeric_kind(value.text) == Numeric::kReal)
    put_real(out, real_of(value.text));  // SQLite's own conversion may miss the last bit
  else
    put_text(out, value.text);
}

// A table may resolve a conflict by dropping a row, and otherwise the import would stop half way.
class KeyCheck {
 public:
  KeyCheck(UniqueKey key, const std::vector<TableColumn>& columns) : key_(std::move(key)) {
    for (const KeyPart& part : key_) {
      const auto found = std::ranges::find(columns, part.column, &TableColumn::name);
      positions_.push_back(static_cast<size_t>(found - columns.begin()));
      names_.append(names_.empty() ? "" : ", ").append(part.column);
    }
  }

  void add(const std::vector<SqlCell>& row, size_t line) {
    std::string whole;
    for (size_t i = 0; i < key_.size(); ++i) {
      // Only the database knows the values of other columns, and NULLs are all different.
      if (positions_[i] == row.size() || row[positions_[i]].kind == SqlCell::Kind::null) return;
      put_key_part(whole, row[positions_[i]], key_[i].collation);
    }
    const std::hash<std::string> hash;
    repeats_.add(line, {hash(whole), hash("." + whole)});
  }

  void finish() { repeats_.refuse("the key (" + value_excerpt(names_) + ")"); }

 private:
  static void put_key_part(std::string& out, SqlCell value, const std::string& collation) {
    if (value.kind == SqlCell::Kind::number) {
      if (const std::optional<int64_t> integer = int64_of(value.text))
        return put_integer(out, *integer);
      const double real = real_of(value.text);
      const bool is_whole = std::abs(real) < 0x1p63 && real == std::trunc(real);
      return is_whole ? put_integer(out, static_cast<int64_t>(real)) : put_real(out, real);
    }
    if (value.kind == SqlCell::Kind::text && is_any_word(collation, {"nocase"}))
      for (char& c : value.text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c | 0x20) : c;
    if (value.kind == SqlCell::Kind::text && is_any_word(collation, {"rtrim"}))
      value.text.erase(value.text.find_last_not_of(' ') + 1);
    put_cell(out, value);
  }

  UniqueKey key_;
  std::vector<size_t> positions_;
  std::string names_;
  RowRepeats repeats_;
};

// In a single column, `-o csv` writes "" for NULL too, because other readers skip empty lines.
void read_lone_null(const std::vector<SqlCellReader>& readers, CsvRow& row) {
  if (row.cells.size() != 1 || !row.cells[0].text.empty()) return;
  const SqlCellReader& only = readers[0];
  const bool has_text = only.declared == Declared::text || only.declared == Declared::other ||
                        only.declared == Declared::none;
  if (has_text && !only.target.is_required)
    refuse_cell(only.column, "", "is empty text, or NULL. Export a second column, such as rowid");
  row.cells[0].is_quoted = has_text;
}

CsvOptions with_rows_of_nulls(CsvOptions options) {
  if (options.writer != CsvWriter::unknown) options.keeps_empty_rows = true;
  return options;
}

}  // namespace

CsvTable::CsvTable(const TextSource& source, const CsvOptions& options,
                   const std::vector<TableColumn>& existing, const std::vector<UniqueKey>& keys)
    : options_(with_rows_of_nulls(options)), file_(source, options_), notes_(file_.notes()) {
  if (file_.columns().empty()) throw Failure(kUsage, "the input has no rows");
  existing.empty() ? choose_types() : match(existing);
  for (auto each = columns_.begin(); each != columns_.end(); ++each)
    if (std::any_of(columns_.begin(), each, [&](const TableColumn& earlier) {
          return is_any_word(earlier.name, {each->name});
        }))
      refuse_line(file_.header().line, " has the column " + value_excerpt(each->name) + " twice");
  read_rows(keys);
  if (file_.first_empty_line() != 0)
    notes_.push_back("rows without any value were left out, the first at line " +
                     std::to_string(file_.first_empty_line()) +
                     "; --keep-empty-rows imports them as NULL");
}

void CsvTable::choose_types() {
  const std::vector<CsvColumn>& columns = file_.columns();
  std::vector<ColumnProfile> profiles(columns.size());
  file_.rewind();
  for (CsvRow row; file_.next(row);)
    for (size_t i = 0; i < columns.size(); ++i)
      profiles[i].add(row.cells[columns[i].position], row.line, options_);
  const bool has_bare_numbers = std::ranges::any_of(profiles, &ColumnProfile::has_bare_number);
  for (size_t i = 0; i < columns.size(); ++i) {
    std::string why;
    columns_.push_back({columns[i].name, profiles[i].type(has_bare_numbers, options_.writer, why)});
    if (!why.empty() && !columns[i].has_only_dates)
      notes_.push_back(columns[i].label + " was kept as text: " + why);
  }
}

void CsvTable::match(const std::vector<TableColumn>& existing) {
  std::vector<std::string> names;
  names.reserve(existing.size());
  for (const TableColumn& column : existing) names.push_back(column.name);
  for (const CsvColumn& column : file_.columns()) {
    const size_t found = options_.has_header
                             ? position_of_name(names, column.name).value_or(names.size())
                             : column.position;
    if (found >= names.size())
      throw Failure(kUsage, "the table has no " + column.label +
                                (options_.has_header
                                     ? ". The first line must be names of its columns; without "
                                       "such a line, give --no-header"
                                     : ": the file has more columns than the table"));
    columns_.push_back(existing[found]);
  }
}

void CsvTable::read_rows(const std::vector<UniqueKey>& keys) {
  ValueInput notes;
  std::vector<SqlCellReader> readers;
  readers.reserve(columns_.size());
  for (size_t i = 0; i < columns_.size(); ++i)
    readers.push_back(
        {file_.columns()[i], columns_[i], declared_by(columns_[i].type), options_, notes});
  std::vector<KeyCheck> checks;
  checks.reserve(keys.size());
  for (const UniqueKey& key : keys) checks.emplace_back(key, columns_);
  std::vector<SqlCell> values(columns_.size());
  std::string packed, as_strings;
  CsvRow row;
  file_.rewind();
  try {
    while (file_.next(row)) {
      notes.set_line(row.line);
      if (options_.writer == CsvWriter::raftcs) read_lone_null(readers, row);
      packed.clear();
      put_array(packed, values.size());
      as_strings = packed;
      for (size_t i = 0; i < values.size(); ++i) {
        const CsvCell& cell = row.cells[readers[i].column.position];
        const SqlCell& value = values[i] = readers[i].read(cell);
        put_cell(packed, value);
        const std::string& text = value.kind == SqlCell::Kind::blob ? cell.text : value.text;
        value.kind == SqlCell::Kind::null ? put_nil(as_strings) : put_text(as_strings, text);
      }
      for (KeyCheck& check : checks) check.add(values, row.line);
      rows_.push_back({row.line, packed, as_strings == packed ? "" : as_strings});
    }
  } catch (const WrongArguments& wrong) {
    refuse_line(row.line, std::string(": ") + wrong.what());
  }
  for (KeyCheck& check : checks) check.finish();
  for (std::string& note : notes.warnings()) notes_.push_back(std::move(note));
}

}  // namespace tools
