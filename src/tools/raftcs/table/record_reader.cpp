// record_reader.cpp: see record_reader.hpp.
#include "raftcs/table/record_reader.hpp"

#include <algorithm>
#include <utility>

#include "common/json_input.hpp"
#include "common/packing.hpp"
#include "raftcs/table/csv_values.hpp"
#include "raftcs/table/flat_rows.hpp"
#include "raftcs/table/json_records.hpp"

namespace tools {

namespace {

class JsonRecordReader : public RecordReader {
 public:
  explicit JsonRecordReader(const EncodedText& text) : records_(text.open()) {}

  bool next() override {
    const std::optional<JsonRecord> found = records_.next();
    if (found) current_ = *found;
    return found.has_value();
  }
  size_t line() const override { return current_.line; }
  std::string digest_text() const override { return std::string(current_.text); }
  Json record(ValueInput& /*input*/) override {
    return read_json(current_.text, kTypedJsonDepthMax);
  }

 private:
  JsonRecords records_;
  JsonRecord current_{};
};

class FlatJsonReader : public JsonRecordReader {
 public:
  FlatJsonReader(const EncodedText& text, const StoredTable& table, const ImportFormat& format)
      : JsonRecordReader(text), table_(table), format_(format) {}

  Json record(ValueInput& input) override {
    const Json object = JsonRecordReader::record(input);
    std::vector<std::string> names;
    for (const auto& entry : object.items()) names.push_back(entry.key());
    if (!layout_ || layout_->names() != names) layout_.emplace(table_, format_, names);
    return layout_->record([&](size_t column, const ValueType& /*type*/) {
      return std::make_optional(object[names[column]]);
    });
  }

 private:
  const StoredTable& table_;
  const ImportFormat& format_;
  std::optional<FlatLayout> layout_;
};

class CsvRecordReader : public RecordReader {
 public:
  CsvRecordReader(const EncodedText& text, const StoredTable& table, const ImportFormat& format,
                  CsvNotes* notes)
      : options_(format.csv) {
    const char separator = format.separator.empty() ? detected_separator(text, notes)
                                                    : named_separator(format.separator);
    options_.has_semicolons = separator == ';';
    options_.has_tabs = separator == '\t';
    read_row_ = stream_csv([&text] { return text.open(); }, separator, options_, notes);
    if (!read_row_(header_)) return;
    try {
      layout_ = std::make_unique<FlatLayout>(table, format, column_names());
    } catch (const WrongArguments& wrong) {
      throw Failure(kUsage, "line " + std::to_string(header_.line) + ": " + wrong.what());
    }
  }

  bool next() override {
    ++count_;
    return read_row_(row_);
  }
  size_t line() const override { return row_.line; }
  std::string digest_text() const override {
    return count_ == 1 ? packed_cells(header_) + packed_cells(row_) : packed_cells(row_);
  }

  Json record(ValueInput& input) override {
    check_row();
    const bool is_row_quoted = std::ranges::count(row_.are_quoted, false) == 0;
    return layout_->record([&](size_t column, const ValueType& type) {
      const CsvCell cell{.text = text_at(row_, column),
                         .is_quoted = row_.are_quoted[column],
                         .was_trimmed = row_.is_repaired(column),
                         .is_row_quoted = is_row_quoted};
      return value_of_cell(type, cell, "column " + layout_->names()[column], options_, input);
    });
  }

  std::string written_key() const override {
    std::string key;
    for (const size_t column : layout_->key_columns()) put_text(key, row_.as_written(column));
    return key;
  }

 private:
  static std::string_view text_at(const CsvRow& row, size_t column) {
    const std::optional<std::string>& cell = row.cells[column];
    return cell ? *cell : std::string_view();
  }

  // A separator at the end of a line adds an empty cell.
  static size_t used_cells(const CsvRow& row) {
    size_t count = row.cells.size();
    while (count > 0 && text_at(row, count - 1).empty()) --count;
    return count;
  }

  static std::string packed_cells(const CsvRow& row) {
    std::string packed;
    put_array(packed, row.cells.size());
    for (size_t i = 0; i < row.cells.size(); ++i) {
      packed += row.are_quoted[i] ? '"' : ' ';
      put_text(packed, text_at(row, i));
    }
    return packed;
  }

  // Long rows may leave the sample incomplete, and then the header alone decides.
  char detected_separator(const EncodedText& text, CsvNotes* notes) const {
    constexpr size_t kSampleBytes = 1 << 20;
    constexpr std::ptrdiff_t kSampleLinesMin = 1000;
    TextWindow window(text.open());
    std::string_view sample = window.substr(0, kSampleBytes);
    if (sample.size() == kSampleBytes && std::ranges::count(sample, '\n') < kSampleLinesMin)
      sample = sample.substr(0, sample.find('\n', sample.find_first_not_of("\r\n")) + 1);
    return csv_separator(sample, options_, notes);
  }

  // pandas and R leave the column of row labels without a name.
  std::vector<std::string> column_names() const {
    std::vector<std::string> names(used_cells(header_));
    for (size_t i = 0; i < names.size(); ++i) {
      names[i] = text_at(header_, i);
      if (names[i].empty()) names[i] = "column" + std::to_string(i + 1);
    }
    return names;
  }

  void check_row() const {
    const std::vector<std::string>& names = layout_->names();
    const bool is_short = row_.cells.size() < names.size();
    if (is_short || used_cells(row_) > names.size())
      throw WrongArguments(
          "it has " + std::to_string(row_.cells.size()) + " values for " +
          std::to_string(names.size()) + " columns. " +
          (is_short ? "Check that the file is complete, and write a separator for each empty value"
                    : "Put double quotes around a value that contains the separator"));
    // The header of a second file may begin with a byte order mark.
    if (text_at(row_, 0).starts_with("\xef\xbb\xbf") || row_.cells == header_.cells)
      throw WrongArguments("it repeats the header or begins another file; remove it");
    for (const size_t column : layout_->key_columns())
      if (!row_.cells[column])
        throw WrongArguments("the key field '" + names[column] +
                             "' is empty; give it a value, or remove the line");
  }

  CsvOptions options_;
  CsvStream read_row_;
  CsvRow header_, row_;
  size_t count_ = 0;
  std::unique_ptr<FlatLayout> layout_;
};

}  // namespace

std::unique_ptr<RecordReader> open_records(const EncodedText& text, const TableTransfer& transfer,
                                           const TableListing& listing, CsvNotes* notes) {
  const ImportFormat& format = transfer.format;
  JsonRecords start(text.open());
  const std::optional<char> first = start.peek();
  if (format.key_fields.empty()) {
    if (!first || first == '{') return std::make_unique<JsonRecordReader>(text);
    throw Failure(kUsage,
                  "the input does not begin with a JSON object "
                  R"(such as {"key": "ann", "row": {"cents": 5}}. )"
                  "If it is CSV, name the table, and the columns of its key with --key-fields");
  }
  if (transfer.table.empty())
    throw Failure(kUsage, "--key-fields needs a table: raftcs table import SERVICE TABLE FILE");
  const StoredTable& table = listing.at(transfer.table);
  // CSV whose lines all begin with # would pass for JSON that has only comments.
  const bool is_json = first ? first == '{' : TextWindow(text.open()).substr(0, 1) == "[";
  if (is_json && format.separator.empty()) {
    if (format.csv.has_decimal_comma || format.csv.has_thousands_comma)
      throw Failure(
          kUsage,
          "the input is JSON; omit --decimal-comma and --thousands-comma, which are for CSV");
    return std::make_unique<FlatJsonReader>(text, table, format);
  }
  return std::make_unique<CsvRecordReader>(text, table, format, notes);
}

}  // namespace tools
