// index_writer.cpp: see index_writer.hpp.
#include "tables/index_writer.hpp"

#include <algorithm>

#include "base/mutant.hpp"
#include "tables/keys.hpp"
#include "tables/row_access.hpp"
#include "tables/stored_schema.hpp"
#include "tables/transaction.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kNamedKeyBytesMax = 300;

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
  const std::string_view bytes = rows.get(kIndexCatalogKey).value_or("");
  if (bytes != catalog_.stored_bytes()) catalog_ = IndexCatalog(bytes);
}

// The previous transaction may have written the catalog, and may have been rolled back.
void IndexWriter::begin(const Overlay& rows) {
  if (!failures_.empty()) load(rows);
  failures_.clear();
  unique_values_.clear();
  removed_.reset();
}

const std::vector<IndexWriter::Entry>& IndexWriter::removed_entries() {
  return removed_ ? *removed_ : removed_.emplace();
}

bool IndexWriter::is_enforced(const StoredIndex& index) const {
  return index.owner == StoredIndex::Owner::active && writer_ != Writer::build;
}

bool IndexWriter::has_failed(const StoredIndex& index) const {
  return index.state == StoredIndex::State::failed ||
         std::ranges::count(failures_, &index, &Failure::index) > 0;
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
  old_entry_ = new_entry_ = index.prefix;
  if (before) index.layout.append_columns({stored_key, *before}, &old_entry_);
  const bool has_value = after && index.layout.append_columns({stored_key, *after}, &new_entry_);
  if (old_entry_ == new_entry_) return Status::ok();
  const bool must_be_unique = has_value && index.layout.is_unique;
  if (must_be_unique && writer_ == Writer::method && is_enforced(index))
    RCS_TRY(check_index_ready(&index, index.name));
  if (has_failed(index)) return Status::ok();

  const std::string_view key = stored_key.substr(store::kSpaceBytes);
  const size_t columns_end = new_entry_.size();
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
  // A ready index is known to have exactly the entries of the rows, which saves the searches.
  const bool is_ready = index.state == StoredIndex::State::ready;
  const std::string value = index_entry_value(stored_key);
  if (before) {
    old_entry_ += key;
    if (is_ready || rows->get(old_entry_)) rows->replace(old_entry_, value, std::nullopt);
    if (removed_) removed_->push_back({old_entry_, value});
  }
  if (!after) return Status::ok();
  new_entry_ += key;
  if (is_ready || !rows->get(new_entry_)) rows->replace(new_entry_, std::nullopt, value);
  if (must_be_unique) unique_values_.push_back({&index, new_entry_, columns_end});
  return Status::ok();
}

Status IndexWriter::check_unique(const UniqueValue& added, const Overlay& rows) {
  const StoredIndex& index = *added.index;
  if (has_failed(index) || (RCS_MUTANT("T21") && writer_ != Writer::build && !is_enforced(index)))
    return Status::ok();
  const std::string_view columns = std::string_view(added.entry).substr(0, added.columns_end);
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

Result<std::string> IndexWriter::finish(Overlay* rows) {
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
