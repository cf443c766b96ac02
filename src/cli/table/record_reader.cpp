// record_reader.cpp: see record_reader.hpp.
#include "cli/table/record_reader.hpp"

#include <utility>

#include "cli/csv/csv_file.hpp"
#include "cli/table/csv_values.hpp"
#include "cli/table/flat_rows.hpp"
#include "cli/table/json_records.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/packing.hpp"

namespace tools {

namespace {

class JsonRecordReader : public RecordReader {
 public:
  explicit JsonRecordReader(const TextSource& text) : text_(text) {}

  void rewind() override { records_.emplace(text_()); }
  bool next() override {
    const std::optional<JsonRecord> found = records_->next();
    if (found) current_ = *found;
    return found.has_value();
  }
  size_t line() const override { return current_.line; }
  std::string digest_text() const override { return std::string(current_.text); }
  Json record(ValueInput& /*input*/) override {
    return read_json(current_.text, kTypedJsonDepthMax);
  }

 protected:
  std::string_view text() const { return current_.text; }

 private:
  const TextSource& text_;
  std::optional<JsonRecords> records_;
  JsonRecord current_{};
};

class FlatJsonReader : public JsonRecordReader {
 public:
  FlatJsonReader(const TextSource& text, const StoredTable& table, const ImportFormat& format)
      : JsonRecordReader(text), table_(table), format_(format) {}

  Json record(ValueInput& /*input*/) override {
    const Json object = read_json(text(), kTypedJsonDepthMax, RepeatedKeys::refuse);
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
  CsvRecordReader(const TextSource& text, const StoredTable& table, const ImportFormat& format)
      : options_(format.csv), file_(text, options_) {
    std::vector<std::string> names;
    for (const CsvColumn& column : file_.columns()) names.push_back(column.name);
    try {
      if (!names.empty()) layout_ = std::make_unique<FlatLayout>(table, format, names);
    } catch (const WrongArguments& wrong) {
      refuse_line(file_.header().line, std::string(": ") + wrong.what());
    }
  }

  void rewind() override {
    file_.rewind();
    count_ = 0;
  }
  bool next() override {
    ++count_;
    return file_.next(row_);
  }
  size_t line() const override { return row_.line; }
  std::string digest_text() const override {
    return count_ == 1 ? packed_cells(file_.header()) + packed_cells(row_) : packed_cells(row_);
  }
  std::vector<std::string> notes() const override { return file_.notes(); }

  Json record(ValueInput& input) override {
    for (const size_t i : layout_->key_columns()) {
      const CsvColumn& column = file_.columns()[i];
      const CsvCell& cell = row_.cells[column.position];
      if (!cell.is_quoted && (options_.trims ? without_blanks(cell.text) : cell.text).empty())
        throw WrongArguments("the key field '" + value_excerpt(column.name) +
                             "' is empty; give it a value, or remove the line");
    }
    return layout_->record([&](size_t i, const ValueType& type) {
      const CsvColumn& column = file_.columns()[i];
      return value_of_cell(type, row_.cells[column.position], column, options_, input);
    });
  }

 private:
  std::string packed_cells(const CsvRow& row) const {
    std::string packed;
    put_array(packed, row.cells.size());
    for (const CsvCell& cell : row.cells) {
      packed += cell.is_quoted ? '"' : ' ';
      put_text(packed, options_.trims && !cell.is_quoted ? without_blanks(cell.text) : cell.text);
    }
    return packed;
  }

  const CsvOptions& options_;
  CsvFile file_;
  CsvRow row_;
  size_t count_ = 0;
  std::unique_ptr<FlatLayout> layout_;
};

}  // namespace

std::unique_ptr<RecordReader> open_records(const TextSource& text, const TableTransfer& transfer,
                                           const TableListing& listing) {
  const ImportFormat& format = transfer.format;
  JsonRecords start(text());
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
  const bool is_json = first ? first == '{' : TextWindow(text()).substr(0, 1) == "[";
  if (is_json && format.csv.separator.empty()) {
    if (format.csv.notation != NumberNotation::plain)
      throw Failure(
          kUsage,
          "the input is JSON; omit --decimal-comma and --thousands-comma, which are for CSV");
    return std::make_unique<FlatJsonReader>(text, table, format);
  }
  return std::make_unique<CsvRecordReader>(text, table, format);
}

}  // namespace tools
