// import_rows.cpp: see import_rows.hpp.
#include "cli/table/import_rows.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cli/csv/text_encoding.hpp"
#include "tools/common/json_input.hpp"
#include "tools/common/msgpack.hpp"
#include "tools/common/packing.hpp"

namespace tools {

namespace {

ValueOptions value_options_of(const ImportFormat& format) {
  return {.source = format.key_fields.empty() ? ValueSource::exported_rows : ValueSource::flat_rows,
          .duration_unit_ns = duration_unit_ns(format.duration_unit),
          .assumes_utc = format.assumes_utc,
          .keeps_text = format.csv.writer != CsvWriter::unknown};
}

// The leader advances ctx.index no further than the microseconds since 1970.
uint64_t present_index_limit() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(now).count());
}

}  // namespace

ImportRows::ImportRows(const TableTransfer& transfer, TableListing listing)
    : transfer_(transfer),
      listing_(std::move(listing)),
      input_(value_options_of(transfer.format)),
      file_(transfer.file),
      text_([this] {
        return decoded_text([this](size_t number) { return file_.block(number); },
                            transfer_.format.csv.encoding);
      }),
      index_limit_(present_index_limit()),
      reader_(open_records(text_, transfer_, listing_)) {
  add_to_digest(transfer.table);
  add_options_to_digest();
  for (reader_->rewind(); reader_->next(); ++size_) add_to_digest(reader_->digest_text());
}

void ImportRows::add_to_digest(std::string_view text) {
  for (const char each : text) digest_ = (digest_ ^ static_cast<uint8_t>(each)) * 0x100000001b3;
}

// The encoding, the separator and --trim show in the records. --assume-utc, --empty-as-default and
// --thousands-comma only accept more values, and change none.
void ImportRows::add_options_to_digest() {
  const ImportFormat& format = transfer_.format;
  for (const std::string& name : format.key_fields) add_to_digest("\nkey " + name);
  for (const std::string& name : format.ignored_fields) add_to_digest("\nignore " + name);
  if (format.csv.notation == NumberNotation::decimal_comma) add_to_digest("\ndecimal comma");
  if (format.csv.writer == CsvWriter::exact) add_to_digest("\nexact");
  if (format.csv.writer == CsvWriter::raftcs) add_to_digest("\nraftcs");
  if (duration_unit_ns(format.duration_unit) > 1) add_to_digest("\nunit " + format.duration_unit);
}

void ImportRows::rewind() {
  position_ = 0;
  ahead_.clear();
  failure_ = nullptr;
  reader_->rewind();
}

void ImportRows::advance(size_t count) {
  position_ += count;
  for (; count > 0 && !ahead_.empty(); --count) ahead_.pop_front();
  for (; count > 0; --count) reader_->next();
  if (position_ < size_) packed(0);  // so that place() knows the line
}

const ImportRows::Row& ImportRows::at(size_t ahead) {
  if (failure_ && ahead_.size() <= ahead) std::rethrow_exception(failure_);
  try {
    while (ahead_.size() <= ahead) ahead_.push_back(read_row());
  } catch (const Failure&) {
    failure_ = std::current_exception();
    throw;
  }
  return ahead_[ahead];
}

std::string ImportRows::place(size_t ahead) const {
  if (ahead < ahead_.size()) return "line " + std::to_string(ahead_[ahead].line);
  return position_ + ahead < size_ ? "row " + std::to_string(position_ + ahead + 1) : "the end";
}

ImportRows::Row ImportRows::read_row() {
  reader_->next();
  const size_t line = reader_->line();
  input_.set_line(line);
  try {
    return pack(reader_->record(input_));
  } catch (const BadJson& bad) {
    refuse_line(line, std::string(" ") + bad.what());
  } catch (const std::runtime_error& wrong) {
    refuse_line(line, std::string(": ") + wrong.what());
  }
}

ImportRows::Row ImportRows::pack(Json record) {
  const std::string& only = transfer_.table;
  const bool names_table = record.contains("table") && record["table"].is_string();
  if (!record.contains("key") || !record.contains("row") || record.size() != (names_table ? 3 : 2))
    throw Failure(kUsage, R"(an object has "key" and "row", may have "table", and nothing else. )"
                          "For flat objects, name the fields of the key with --key-fields");
  const std::string name = names_table ? record["table"].get<std::string>() : only;
  if (name.empty()) throw Failure(kUsage, "it names no table; give the table as an argument");
  if (!only.empty() && name != only)
    throw Failure(kUsage, "it is a row of table '" + name + "'; omit the argument " + only);
  const StoredTable& table = listing_.at(name);
  input_.convert(table.key, record["key"], "key");
  input_.convert(table.row, record["row"], "row");
  std::string row;
  append_count(row, false, 3);
  put_text(row, name);
  const std::string key = encode_value(table.key, record["key"], "key");
  if (!transfer_.format.key_fields.empty())
    note_key_integers(table.key, json_of_msgpack(key).value_or(nullptr));
  row += key;
  row += encode_value(table.row, record["row"], "row");
  return {.line = reader_->line(), .packed = std::move(row)};
}

// Durations and enumerations are integers with a format, and never come from ctx.index.
void ImportRows::note_key_integers(const ValueType& type, const Json& key) {
  using Kind = ValueType::Kind;
  if (type.kind == Kind::integer && type.format.empty() && key.is_number_integer()) {
    const auto number = key.get<uint64_t>();  // a negative one is then above the limit
    if (number <= index_limit_) highest_key_integer_ = std::max(highest_key_integer_, number);
  }
  if (type.kind == Kind::optional) note_key_integers(type.parts[0], key);
  if (type.kind != Kind::record) return;
  for (size_t i = 0; i < type.parts.size(); ++i) {
    const ValueType& part = type.parts[i];
    if (key.is_array() && i < key.size()) note_key_integers(part, key[i]);
    if (key.contains(part.name)) note_key_integers(part, key[part.name]);
  }
}

}  // namespace tools
