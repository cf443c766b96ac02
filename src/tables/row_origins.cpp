// row_origins.cpp: see row_origins.hpp.
#include "tables/row_origins.hpp"

#include <utility>

#include "tables/stored_rows.hpp"

namespace raftcs::tables {
namespace {

constexpr uint64_t kFirstOrigin = RAFTCS_ORIGIN_NONE + 1;

// Empty if the row is too large to read.
std::string known_part_of(const Table& table, std::string_view stored) {
  std::string seen;
  Out out(&seen);
  if (!from_stored(table.row, stored, &out)) seen.clear();
  return seen;
}

std::string stored_for(const Table& from, const Table& to, const std::string& stored) {
  return &from == &to ? stored : translate_stored(from.schema_row, to.schema_row, stored);
}

}  // namespace

uint64_t RowOrigins::given_out(const Table& table, const store::Row& row) {
  given_.push_back({&table, std::string(row.key), std::string(row.value)});
  read_keys_.emplace(row.key);
  return kFirstOrigin + given_.size() - 1;
}

// No later row can be made from one that the method has never seen.
void RowOrigins::erased(const Table& table, const store::Row& row) {
  const std::string key(row.key);
  if (inserted_.erase(key) != 0 || !read_keys_.contains(key)) return;
  erased_at_[key] = erased_.size();
  erased_.push_back({&table, key, std::string(row.value)});
}

Result<std::string> RowOrigins::continued_by(const Table& table, std::string_view key,
                                             std::string_view row, uint64_t origin,
                                             Overlay::Value replaced) {
  const std::string own_key(key);
  if (origin >= kFirstOrigin) {
    if (origin - kFirstOrigin >= given_.size())
      return Status(RAFTCS_ERR_INVALID_ARGUMENT, "the origin of a row is not from this call");
    const Held& held = given_[origin - kFirstOrigin];
    if (held.key != key) {
      continued_keys_.insert(held.key);
      inserted_.erase(own_key);
      if (continued_keys_.erase(own_key) != 0) erased_at_.erase(own_key);
    } else {
      erased_at_.erase(own_key);
    }
    read_keys_.insert(own_key);
    return stored_for(*held.table, table, held.stored);
  }
  if (replaced) return std::string(*replaced);
  // The row at this key may have moved away, and then leaves nothing to its successor.
  const auto before = erased_at_.find(key);
  if (before != erased_at_.end() && continued_keys_.erase(own_key) != 0)
    erased_at_.erase(before);
  else if (before != erased_at_.end())
    return reinserted(erased_[before->second], row);
  inserted_[own_key] = {.table = &table,
                        .row = std::string(origin == RAFTCS_ORIGIN_NONE ? "" : row),
                        .order = insertions_++};
  return std::string();
}

// As among the items of a list, the first field identifies a record.
Result<std::string> RowOrigins::reinserted(const Held& before, std::string_view row) {
  const Table& table = *before.table;
  erased_at_.erase(before.key);
  const std::string field = unknown_field_in(table.row, table.schema_row, before.stored);
  if (field.empty() ||
      first_field(table.row, known_part_of(table, before.stored)) == first_field(table.row, row))
    return before.stored;
  return Status(RAFTCS_ERR_BAD_STATE,
                "it reads and deletes a row of table '" + table.name +
                    "', and stores a different one under its key. The old row has the field '" +
                    field +
                    "', which this code lacks. To keep that field, replace the row without "
                    "deleting it. To drop it, delete the row without reading it");
}

// Equal rows are paired in the order of their deletion and insertion.
RowOrigins::Ending RowOrigins::finish() const {
  Ending ending;
  if (erased_at_.empty() || inserted_.empty()) return ending;
  std::multimap<std::string, const Held*> departed;
  for (size_t i = 0; i < erased_.size(); ++i) {
    const Held& held = erased_[i];
    const auto latest = erased_at_.find(held.key);
    if (latest != erased_at_.end() && latest->second == i && !continued_keys_.contains(held.key))
      departed.emplace(known_part_of(*held.table, held.stored), &held);
  }
  std::map<size_t, std::string> keys;
  for (const auto& [key, inserted] : inserted_) keys[inserted.order] = key;
  std::set<const Table*> with_new_rows;
  for (const auto& [order, key] : keys) {
    const Inserted& inserted = inserted_.at(key);
    const auto same = departed.lower_bound(inserted.row);
    if (inserted.row.empty() || same == departed.end() || same->first != inserted.row) {
      with_new_rows.insert(inserted.table);
      continue;
    }
    const Held& held = *departed.extract(same).mapped();
    ending.moves.push_back(
        {inserted.table, key, stored_for(*held.table, *inserted.table, held.stored)});
  }
  if (with_new_rows.empty()) return ending;
  for (const auto& [row, held] : departed) {
    const Table& table = *held->table;
    const std::string field = unknown_field_in(table.row, table.schema_row, held->stored);
    if (field.empty()) continue;
    ending.warning = "it deletes a row of table '" + table.name + "' with the field '" + field +
                     "', which this code lacks, and inserts a different row into '" +
                     (*with_new_rows.begin())->name +
                     "'. If that is the same row, it has lost the field. Move a row first, and "
                     "change it afterwards";
    break;
  }
  return ending;
}

}  // namespace raftcs::tables
