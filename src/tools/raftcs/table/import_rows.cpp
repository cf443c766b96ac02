// import_rows.cpp: see import_rows.hpp.
#include "raftcs/table/import_rows.hpp"

#include <utility>

#include "common/json_input.hpp"
#include "common/packing.hpp"

namespace tools {

namespace {

int64_t nanoseconds_in(const std::string& unit) {
  if (unit.empty()) return 0;
  if (unit == "ns") return 1;
  if (unit == "us") return 1'000;
  if (unit == "ms") return 1'000'000;
  if (unit == "s") return 1'000'000'000;
  throw Failure(kUsage, "--duration-unit takes s, ms, us or ns");
}

ValueOptions value_options_of(const ImportFormat& format) {
  return {.source = format.key_fields.empty() ? ValueSource::exported_rows : ValueSource::flat_rows,
          .duration_unit_ns = nanoseconds_in(format.duration_unit),
          .assumes_utc = format.assumes_utc};
}

}  // namespace

ImportRows::ImportRows(const TableTransfer& transfer, TableListing listing)
    : transfer_(transfer),
      listing_(std::move(listing)),
      input_(value_options_of(transfer.format)),
      file_(transfer.file),
      text_([this](size_t number) { return file_.block(number); }, transfer.format.encoding) {
  if (!text_.note().empty()) notes_.push_back(text_.note());
  add_to_digest(transfer.table);
  add_options_to_digest();
  const auto records = open_records(text_, transfer_, listing_, &notes_);
  for (; records->next(); ++size_) add_to_digest(records->digest_text());
}

void ImportRows::add_to_digest(std::string_view text) {
  for (const char each : text) digest_ = (digest_ ^ static_cast<uint8_t>(each)) * 0x100000001b3;
}

// The encoding and the separator show in the records. --assume-utc and --thousands-comma only
// accept more values, and change none.
void ImportRows::add_options_to_digest() {
  const ImportFormat& format = transfer_.format;
  for (const std::string& name : format.key_fields) add_to_digest("\nkey " + name);
  for (const std::string& name : format.ignored_fields) add_to_digest("\nignore " + name);
  if (format.csv.has_decimal_comma) add_to_digest("\ndecimal comma");
  if (format.csv.is_exact) add_to_digest("\nexact");
  if (nanoseconds_in(format.duration_unit) > 1) add_to_digest("\nunit " + format.duration_unit);
}

void ImportRows::rewind() {
  position_ = 0;
  ahead_.clear();
  failure_ = nullptr;
  reader_ = open_records(text_, transfer_, listing_, nullptr);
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
    throw Failure(kUsage, "line " + std::to_string(line) + " " + bad.what());
  } catch (const std::runtime_error& wrong) {
    throw Failure(kUsage, "line " + std::to_string(line) + ": " + wrong.what());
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
  row += encode_value(table.key, record["key"], "key");
  const size_t key_end = row.size();
  row += encode_value(table.row, record["row"], "row");
  return {.line = reader_->line(),
          .packed = std::move(row),
          .key_end = key_end,
          .written_key = reader_->written_key()};
}

}  // namespace tools
