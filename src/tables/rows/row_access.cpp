// row_access.cpp: see row_access.hpp.
#include "tables/rows/row_access.hpp"

#include <algorithm>

#include "tables/rows/tasks.hpp"
#include "tables/schema/stored_rows.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

// Other code may have stored a value of an enumeration that this code lacks.
Status check_choices(const Table& table, std::string_view stored_key, const Type& type,
                     std::string_view value) {
  std::string canonical;
  const Status status = canonicalize(type, value, &canonical, {.source = Source::method});
  if (status.is_ok()) return Status::ok();
  return status.with_context("table '" + table.name +
                             "' has an enum value that this code lacks, at the key " +
                             key_text(table, stored_key));
}

}  // namespace

std::string key_text(const Table& table, std::string_view stored_key) {
  std::string key, text;
  Out out(&key);
  decode_key(table, stored_key, &out);
  In in(key);
  if (table.key.kind != Type::Kind::tuple) return scalar_text(table.key, &in);
  in.array();
  for (const Type& part : table.key.parts)
    text += (text.empty() ? "[" : ",") + scalar_text(part, &in);
  return text + "]";
}

Status too_large(const std::string& what, uint64_t bytes, uint64_t bytes_max) {
  return {RAFTCS_ERR_TOO_LARGE, what + " " + std::to_string(bytes) + " bytes, and the limit is " +
                                    std::to_string(bytes_max)};
}

Status append_row(const Table& table, const store::Row& stored, Layout layout, std::string* out) {
  const size_t begin = out->size();
  Out row(out);
  if (!from_stored(table.row, stored.value, &row, layout))
    return {RAFTCS_ERR_TOO_LARGE,
            "a row of table '" + table.name +
                "' exceeds 64 MiB with the defaults of its newer fields. Deploy code without them, "
                "and shorten the row"};
  if (!table.has_unknown_choices) return Status::ok();
  return check_choices(table, stored.key, table.row, std::string_view(*out).substr(begin));
}

Status append_row_key(const Table& table, std::string_view stored_key, std::string* out) {
  const size_t begin = out->size();
  Out key(out);
  decode_key(table, stored_key, &key);
  if (!table.has_unknown_choices) return Status::ok();
  return check_choices(table, stored_key, table.key, std::string_view(*out).substr(begin));
}

bool is_skipped(const Table& table, const store::Row& stored, bool reads_rows) {
  if (!table.skips_unreadable || !table.has_unknown_choices) return false;
  std::string unused;
  if (!append_row_key(table, stored.key, &unused).is_ok()) return true;
  return reads_rows && append_row(table, stored, Layout::by_position, &unused).code() ==
                           RAFTCS_ERR_INVALID_ARGUMENT;
}

Result<KeyRange> key_range_of(const Table& table, const raftcs_range_t& range) {
  const auto encode = [&table](raftcs_packed_t value, KeyUse use,
                               const std::string& otherwise) -> Result<std::string> {
    if (value.data == nullptr) return otherwise;
    return encode_key(table, {static_cast<const char*>(value.data), value.len}, use);
  };
  RCS_ASSIGN(prefix, encode(range.prefix, KeyUse::prefix, store::key_in(table.space)));
  const std::string end = after_prefix(prefix);
  RCS_ASSIGN(start, encode(range.start, KeyUse::bound, prefix));
  RCS_ASSIGN(stop, encode(range.stop, KeyUse::bound, end));
  const bool has_both = range.start.data != nullptr && range.stop.data != nullptr;
  return KeyRange{.low = std::max(prefix, start),
                  .high = std::min(end, stop),
                  .has_swapped_bounds = has_both && start > stop};
}

Result<bool> RowWriter::put(const Table& table, const RowWrite& write, const Limits& limits,
                            Overlay* rows) {
  if (const size_t bytes = write.stored_key.size() - store::kSpaceBytes; bytes > kKeyBytesMax)
    return too_large("a key of table '" + table.name + "' has", bytes, kKeyBytesMax);
  const bool is_direct = table.row.is_in_slot_order;
  stored_.clear();
  canonical_.clear();
  const Status valid = canonicalize(table.row, write.row, is_direct ? &stored_ : &canonical_,
                                    {.source = write.source, .omits_field_names = is_direct});
  if (!valid.is_ok()) return valid.with_context("a row of table '" + table.name + "'");
  const Overlay::Value replaced = rows->get(write.stored_key);
  if (!is_direct) {
    Out out(&stored_);
    to_stored(table.row, canonical_, write.continues.value_or(replaced.value_or("")), &out);
  }
  if (stored_.size() > limits.row_bytes)
    return too_large("a row of table '" + table.name + "' has", stored_.size(), limits.row_bytes);
  RCS_TRY(replace(table, write.stored_key, replaced, stored_, rows));
  return replaced.has_value();
}

Status RowWriter::replace(const Table& table, std::string_view stored_key, Overlay::Value before,
                          Overlay::Value after, Overlay* rows) {
  if (!indexes.catalog().all().empty()) {
    // Writing an entry can move the rows of the overlay.
    if (before && rows->has_changed(stored_key)) before = replaced_.assign(*before);
    RCS_TRY(indexes.update(stored_key, before, after, rows));
  }
  if (!before) add_to_count(rows, table.space, 1);
  rows->replace(stored_key, before, after);
  if (!after) add_to_count(rows, table.space, -1);
  return Status::ok();
}

}  // namespace raftcs::tables
