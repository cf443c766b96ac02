// index_writer.cpp: see index_writer.hpp.
#include "tables/rows/index_writer.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "tables/rows/build_position.hpp"
#include "tables/rows/row_access.hpp"
#include "tables/schema/stored_schema.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kNamedKeyBytesMax = 300;
constexpr uint64_t kEntryChangeHeadBytes = 16;  // at most, besides the two keys
constexpr const char* kCommandTooLargeText =
    "with its entries, a command exceeds the size of a transaction";

std::string field_list_of(const StoredIndex& index) {
  std::string text;
  for (const std::string& field : index.fields) text += (text.empty() ? "" : " and ") + field;
  return text;
}

// "1 and 2 of table 'jobs'". The keys have no space.
std::string name_indexed_rows(const Overlay& rows, const StoredIndex& index,
                              std::initializer_list<std::string_view> keys) {
  const auto tables = read_schema(rows.get(store::kSchemaKey).value_or(""));
  if (!tables) return {};
  const auto table = std::ranges::find(*tables, index.layout.table, &Table::space);
  if (table == tables->end()) return {};
  std::string text;
  for (const std::string_view key : keys)
    text += (text.empty() ? "" : " and ") +
            message_of(key_text(*table, store::key_in(table->space, key)), kNamedKeyBytesMax);
  return text + " of table '" + table->name + "'";
}

}  // namespace

Status check_index_ready(const StoredIndex* stored, const std::string& name) {
  if (stored == nullptr || stored->state == StoredIndex::State::building)
    return {RAFTCS_ERR_BUSY, "index '" + name + "' is not built yet"};
  if (stored->state == StoredIndex::State::ready) return Status::ok();
  return {RAFTCS_ERR_BAD_STATE, "index '" + name + "' cannot be built; 'raftcs status' says why"};
}

void IndexWriter::load(const Overlay& rows) {
  recent_values_.forget_applied(rows);
  const std::string_view bytes = rows.get(kIndexCatalogKey).value_or("");
  if (bytes != catalog_.stored_bytes()) catalog_ = IndexCatalog(bytes);
  build_positions_.clear();
  for (const StoredIndex& index : catalog_.all())
    if (index.state == StoredIndex::State::building)
      build_positions_.emplace(&index, BuildPosition::of(rows, index).key);
}

// The previous transaction may have written the catalog, and may have been rolled back.
void IndexWriter::begin(const Overlay& rows, uint64_t room_bytes) {
  if (!failures_.empty()) load(rows);
  failures_.clear();
  unique_values_.clear();
  deferred_.clear();
  deferred_bytes_ = 0;
  room_bytes_ = room_bytes;
}

bool IndexWriter::is_enforced(const StoredIndex& index) const {
  return index.owner == StoredIndex::Owner::active && writer_ != Writer::build;
}

bool IndexWriter::has_failed(const StoredIndex& index) const {
  return index.state == StoredIndex::State::failed ||
         std::ranges::count(failures_, &index, &Failure::index) > 0;
}

// Steps run between two drained states, so no position moves under a worker's overlay.
bool IndexWriter::is_left_to_build(const StoredIndex& index, std::string_view stored_key) const {
  return index.state == StoredIndex::State::building && writer_ != Writer::build &&
         stored_key < build_positions_.at(&index);
}

Status IndexWriter::update(std::string_view stored_key, Overlay::Value before, Overlay::Value after,
                           Overlay* rows) {
  const auto table =
      static_cast<store::Space>(store::number_in(stored_key.substr(0, store::kSpaceBytes)));
  for (const StoredIndex& index : catalog_.all()) {
    if (RCS_MUTANT("T20") && index.owner != StoredIndex::Owner::active) continue;
    if (index.layout.table == table) RCS_TRY(change(index, stored_key, before, after, rows));
  }
  return Status::ok();
}

void IndexWriter::add_existing(const StoredIndex& index, const store::Row& row, Overlay* rows) {
  (void)change(index, row.key, std::nullopt, row.value, rows);  // nothing is enforced
}

Status IndexWriter::change(const StoredIndex& index, std::string_view stored_key,
                           Overlay::Value before, Overlay::Value after, Overlay* rows) {
  change_.removed = change_.added = index.prefix;
  if (before) index.layout.append_columns({stored_key, *before}, &change_.removed);
  const bool has_value = after && index.layout.append_columns({stored_key, *after}, &change_.added);
  if (change_.removed == change_.added) return Status::ok();
  const bool must_be_unique = has_value && index.layout.is_unique;
  if (must_be_unique && writer_ == Writer::method && is_enforced(index))
    RCS_TRY(check_index_ready(&index, index.name));
  if (has_failed(index)) return Status::ok();

  const std::string_view key = stored_key.substr(store::kSpaceBytes);
  const size_t columns_end = change_.added.size();
  if (const size_t bytes = columns_end - index.prefix.size() + key.size();
      after && bytes > kIndexEntryBytesMax) {
    if (is_enforced(index))
      return too_large("the fields of index '" + index.name + "' and the row's key have", bytes,
                       kIndexEntryBytesMax);
    const std::string what =
        "its fields and the key of row " + name_indexed_rows(*rows, index, {key});
    failures_.push_back({&index, too_large(what + " have", bytes, kIndexEntryBytesMax).text()});
    return Status::ok();
  }
  if (is_left_to_build(index, stored_key)) return Status::ok();
  change_.index = &index;
  before ? change_.removed.append(key) : change_.removed.erase();
  after ? change_.added.append(key) : change_.added.erase();
  change_.value = index_entry_value(stored_key);
  change_.unique_bytes = must_be_unique ? columns_end : 0;
  if (writer_ == Writer::method && !is_enforced(index))
    defer(change_);
  else
    write(change_, rows);
  return Status::ok();
}

// The index is known to have exactly the old entry of this row, which saves the searches.
void IndexWriter::write(const EntryChange& change, Overlay* rows) {
  if (!change.removed.empty()) rows->replace(change.removed, change.value, std::nullopt);
  if (!change.added.empty()) rows->replace(change.added, std::nullopt, change.value);
  if (change.unique_bytes == 0) return;
  unique_values_.push_back({change.index, change.added, change.unique_bytes});
  recent_values_.add(std::string_view(change.added).substr(0, change.unique_bytes), *rows);
}

void IndexWriter::defer(const EntryChange& change) {
  deferred_bytes_ += kEntryChangeHeadBytes + change.removed.size() + change.added.size();
  if (deferred_bytes_ > Limits().transaction_bytes)
    failures_.push_back({change.index, kCommandTooLargeText});
  else
    deferred_.push_back(change);
}

void IndexWriter::write_deferred(Overlay* rows, uint64_t written_bytes_max) {
  uint64_t added_bytes = rows->growth_bytes(), removed_bytes = 0;
  for (const EntryChange& change : deferred_) {
    const uint64_t other_bytes = store::kRowOverheadBytes + change.value.size();
    if (!change.added.empty()) added_bytes += other_bytes + change.added.size();
    if (!change.removed.empty()) removed_bytes += other_bytes + change.removed.size();
  }
  const char* why_not = nullptr;
  if (added_bytes - std::min(added_bytes, removed_bytes) > room_bytes_)
    why_not = kIndexOverQuotaText;
  if (rows->written_bytes() + deferred_bytes_ > written_bytes_max) why_not = kCommandTooLargeText;
  for (const EntryChange& change : deferred_) {
    if (has_failed(*change.index)) continue;
    if (why_not == nullptr)
      write(change, rows);
    else
      failures_.push_back({change.index, why_not});
  }
}

Status IndexWriter::check_unique(const UniqueValue& added, const Overlay& rows) {
  const StoredIndex& index = *added.index;
  if (has_failed(index) || (RCS_MUTANT("T21") && writer_ != Writer::build && !is_enforced(index)))
    return Status::ok();
  const std::string_view columns = std::string_view(added.entry).substr(0, added.columns_end);
  if (recent_values_.was_added_once(columns) && !rows.has_applied_key_with(columns))
    return Status::ok();
  std::string_view keys[2];
  size_t count = 0;
  rows.scan(columns, after_prefix(std::string(columns)), false, [&](const store::Row& entry) {
    keys[count] = row_key_in(entry);
    return ++count < 2;
  });
  if (count < 2) return Status::ok();
  // A caller must not learn the key of another's row.
  const bool is_for_caller = writer_ == Writer::method && is_enforced(index);
  const std::string reason =
      (is_for_caller ? "two rows would"
                     : "the rows " + name_indexed_rows(rows, index, {keys[0], keys[1]})) +
      " have the same " + field_list_of(index);
  if (!is_enforced(index)) {
    failures_.push_back({&index, reason});
    return Status::ok();
  }
  duplicate_row_ = store::key_in(index.layout.table, added.entry.substr(added.columns_end));
  return {RAFTCS_ERR_ALREADY_EXISTS, "duplicate in unique index '" + index.name + "': " + reason};
}

Result<std::string> IndexWriter::finish(Overlay* rows, uint64_t written_bytes_max) {
  if (!deferred_.empty()) write_deferred(rows, written_bytes_max);
  for (const UniqueValue& added : unique_values_) RCS_TRY(check_unique(added, *rows));
  std::string note;
  if (failures_.empty()) return note;
  IndexCatalog changed = catalog_;
  for (const Failure& failure : failures_) {
    changed.fail(failure.index->prefix, failure.reason);
    if (!note.empty()) note += '\n';
    note += "index '" + failure.index->name + "' is discarded: " + failure.reason;
  }
  changed.write_to(rows);
  return note;
}

}  // namespace raftcs::tables
