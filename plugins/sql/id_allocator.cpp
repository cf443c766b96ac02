// id_allocator.cpp: see id_allocator.hpp.
#include "id_allocator.hpp"

#include <algorithm>
#include <utility>

namespace sql {
namespace {

bool is_same_name(const std::string& a, const std::string& b) {
  return sqlite3_stricmp(a.c_str(), b.c_str()) == 0;
}

}  // namespace

IdAllocator::Schema::Schema(raftcs_sm::Sqlite& db)
    : connection(db.connections()), alterations(db.alterations()), statements(db) {
  Statement row(db,
                "select tbl_name, iif(type = 'trigger', sql, null) from sqlite_schema where type = "
                "'trigger' or (type = 'table' and rootpage != 0) order by type");
  while (row.step()) {
    const std::string name(row.bytes(0));
    if (row.is_null(1)) {
      if (!name.starts_with("sqlite_") && name.size() <= Reservation::kTableBytesMax)
        tables[name].name = name;
      continue;
    }
    if (tables.contains(name)) tables[name].has_triggers = true;
    for (const std::string& target : insert_targets(row.bytes(1))) trigger_targets.insert(target);
  }
}

IdAllocator::Schema& IdAllocator::schema() {
  if (!schema_ || schema_->connection != db_.connections() ||
      schema_->alterations != db_.alterations())
    schema_.emplace(db_);
  return *schema_;
}

// NULL unless it is an ordinary table whose row ids go by the name "rowid".
const IdAllocator::Table* IdAllocator::find(const std::string& name) {
  auto& tables = schema().tables;
  const auto found = tables.find(name);
  if (found == tables.end()) return nullptr;
  if (!found->second.id_column.empty()) return &found->second;
  Table table = found->second;
  int has_sequence = 0;
  const int code = sqlite3_table_column_metadata(db_.c(), "main", name.c_str(), "rowid", nullptr,
                                                 nullptr, nullptr, nullptr, &has_sequence);
  if (code == SQLITE_ERROR) return nullptr;  // WITHOUT ROWID
  db_.check(code);
  const std::string from = " from " + quoted(name);
  const Statement all(db_, "select rowid, *" + from);
  for (int i = 0; i < sqlite3_column_count(all.c()); ++i) {
    const char* const column = sqlite3_column_name(all.c(), i);
    if (column == nullptr) throw std::bad_alloc();
    if (i > 0 && is_same_name(column, "rowid")) return nullptr;
    (i == 0 ? table.id_column : table.columns.emplace_back()) = column;
  }
  table.has_sequence = has_sequence != 0;
  table.largest_sql = "select max(rowid)" + from;
  table.range_sql = "select 1" + from + " where rowid between ? and ?";
  return &(found->second = std::move(table));
}

std::optional<IdAllocator::Insert> IdAllocator::parse(std::string_view sql) {
  std::optional<InsertText> text = InsertText::parse(sql);
  const Table* const table = text ? find(text->table()) : nullptr;
  if (table == nullptr || !text->resolve(table->columns, table->id_column)) return std::nullopt;
  // A trigger's row could take an id that was already computed for one of the statement's rows.
  if (table->has_triggers && schema().trigger_targets.contains(table->name)) return std::nullopt;
  return Insert{std::move(*text), table};
}

int64_t IdAllocator::sequence(const Table& table) {
  Statement row(schema().statements, "select seq from sqlite_sequence where name = ?");
  return row.with(table.name).step() ? std::clamp<int64_t>(row.integer(0), 0, kIdMax) : 0;
}

int64_t IdAllocator::usual_id(const Table& table) {
  Statement row(schema().statements, table.largest_sql);
  const int64_t largest = row.step() ? std::min(row.integer(0), kIdMax) : 0;
  return (table.has_sequence ? std::max(largest, sequence(table)) : largest) + 1;
}

bool IdAllocator::has_rows(const Ids& ids) {
  const Table* const table = find(ids.table);
  return table != nullptr && Statement(schema().statements, table->range_sql)
                                 .with(ids.first, ids.first + ids.count - 1)
                                 .step();
}

void IdAllocator::add_function() {
  if (function_connection_ == db_.connections()) return;
  db_.check(sqlite3_create_function(db_.c(), kRowIdFunction, 1, SQLITE_UTF8 | SQLITE_DIRECTONLY,
                                    this, row_id, nullptr, nullptr));
  function_connection_ = db_.connections();
}

void IdAllocator::row_id(sqlite3_context* call, int, sqlite3_value** values) {
  std::optional<Next>& next = static_cast<IdAllocator*>(sqlite3_user_data(call))->next_;
  sqlite3_result_value(call, values[0]);
  if (!next) return;
  if (sqlite3_value_numeric_type(values[0]) == SQLITE_NULL)
    return sqlite3_result_int64(call, next->id++);
  const int64_t given = sqlite3_value_int64(values[0]);
  if (given >= kIdMax || (given >= next->id && next->free_from > kIdMax))
    next.reset();
  else if (given >= next->id)
    next->id = std::max(given + 1, next->free_from);
}

void IdAllocator::use(const Reservations& reservations, std::string_view owner,
                      SkippedIds* skipped) {
  own_.clear();
  others_.clear();
  for (const Reservation& range : reservations.all())
    (range.owner == owner ? own_ : others_).push_back(range);
  skipped_ = skipped;
}

void IdAllocator::end_transaction() {
  use({}, {}, nullptr);
  written_.clear();
  pinned_.reset();
  next_.reset();
  // A rollback may have undone a change of the schema.
  if (std::exchange(alterations_, db_.alterations()) != db_.alterations() ||
      (schema_ && schema_->connection != db_.connections()))
    schema_.reset();
}

void IdAllocator::note_row(const char* table, int64_t id) {
  int64_t& largest = written_[table];
  largest = std::clamp(id, largest, kIdMax);
}

int64_t IdAllocator::highest_reserved(const std::string& table) const {
  int64_t highest = 0;
  for (const Reservation& range : others_)
    if (is_same_name(range.table, table)) highest = std::max(highest, range.last);
  return highest;
}

std::optional<IdAllocator::Ids> IdAllocator::choose(std::string_view sql, int64_t last_change) {
  const std::optional<Insert> insert = parse(sql);
  if (!insert) return std::nullopt;
  const int64_t usual = usual_id(*insert->table);
  Ids ids{insert->table->name, usual, insert->text.rows()};
  const int64_t free_from = std::max(usual, highest_reserved(ids.table) + 1);
  if (usual < 1 || free_from > kIdMax) return std::nullopt;
  const auto own = std::find_if(own_.rbegin(), own_.rend(),
                                [&](const Reservation& range) { return range.table == ids.table; });
  const auto fits = [&] { return own != own_.rend() && own->contains(ids.first, ids.count); };
  // Once others have written, SQLite's choice would follow their rows instead of ours.
  if (own != own_.rend() && own->last_change != last_change)
    ids.first = std::max(own->first, written_[ids.table] + 1);
  if (!fits() || (ids.first < usual && has_rows(ids))) ids.first = free_from;
  ids.is_reserved = fits();
  if (ids.first != usual || !others_.empty()) pinned_ = ids.first;
  return ids;
}

// AUTOINCREMENT forbids an id that a deleted row may have had.
bool IdAllocator::claim(const Table& table, int64_t first, int64_t count) {
  if (!table.has_sequence || skipped_ == nullptr) return true;
  const int64_t passed = sequence(table);
  for (int64_t id = first; id < first + count && id <= passed; ++id)
    if (!skipped_->contains(table.name, id)) return false;
  skipped_->skip(table.name, passed + 1, first - 1);
  return true;
}

bool IdAllocator::pin(std::string_view sql, int64_t first) {
  const std::optional<Insert> insert = parse(sql);
  if (!insert || first < 1 || first > kIdMax) return false;
  if (others_.empty() && first == usual_id(*insert->table)) return true;
  const Ids ids{insert->table->name, first, insert->text.rows()};
  const auto overlaps = [&](const Reservation& range) {
    return range.table == ids.table && range.first < first + ids.count && range.last >= first;
  };
  if (std::any_of(others_.begin(), others_.end(), overlaps) || has_rows(ids) ||
      !claim(*insert->table, first, ids.count))
    return false;
  pinned_ = first;
  return true;
}

// A transaction that has deleted the last rows of a table uses their ids again.
int64_t IdAllocator::grant(const std::string& table, int64_t first, bool is_unchanged) {
  const Table* const known = is_unchanged ? nullptr : find(table);
  return std::max({first, highest_reserved(table) + 1, known != nullptr ? usual_id(*known) : 0});
}

bool IdAllocator::is_far_ahead(const std::string& table, int64_t first) {
  constexpr int64_t kAheadMax = 1 << 20;  // more rows than an optimistic transaction can insert
  if (first - kAheadMax <= highest_reserved(table)) return false;
  const Table* const known = find(table);
  return known == nullptr || first - kAheadMax > usual_id(*known);
}

// For rows from a SELECT or a trigger, which cannot be rewritten.
void IdAllocator::advance_sequences(std::string_view statement, const Table* except) {
  const std::vector<std::string> targets = insert_targets(statement);
  TableNames names;
  for (const Reservation& range : others_)
    if (schema().trigger_targets.contains(range.table) ||
        (!targets.empty() && is_same_name(targets[0], range.table)))
      names.insert(range.table);
  for (const std::string& name : names) {
    const Table* const table = find(name);
    const int64_t highest = highest_reserved(name);
    if (table == nullptr || table == except || !table->has_sequence || sequence(*table) >= highest)
      continue;
    claim(*table, highest + 1, 0);
    const int64_t last_id = sqlite3_last_insert_rowid(db_.c());
    Statement(schema().statements,
              "replace into sqlite_sequence(rowid, name, seq) values "
              "((select rowid from sqlite_sequence where name = ?1), ?1, ?2)")
        .with(table->name, highest)
        .run();
    sqlite3_set_last_insert_rowid(db_.c(), last_id);
  }
}

IdAllocator::Rewritten IdAllocator::prepare(std::string_view sql) {
  next_.reset();
  const std::optional<int64_t> pinned = std::exchange(pinned_, std::nullopt);
  const std::string_view statement = first_change(sql);
  if (statement.empty()) return {};
  const std::optional<Insert> insert = parse(statement);
  advance_sequences(statement, insert ? insert->table : nullptr);
  if (!insert) return {};
  const int64_t highest = highest_reserved(insert->table->name);
  if (!pinned && highest == 0) return {};
  const int64_t usual = usual_id(*insert->table);
  const int64_t free_from = std::max(usual, highest + 1), first = pinned.value_or(free_from);
  if (first == usual || first > kIdMax) return {};
  if (!pinned) claim(*insert->table, first, 0);
  next_ = Next{first, free_from};
  return {insert->text.rewritten(), statement.size()};
}

}  // namespace sql
