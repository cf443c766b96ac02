// recorder.cpp: see recorder.hpp.
#include "recorder.hpp"

#include <algorithm>
#include <cstring>
#include <optional>

#include "results.hpp"
#include "statement.hpp"

namespace sql {
namespace {

using Refused = raftcs_sm::Sqlite::Refused;

// The memory limit per command. Beyond it, changes are not reported row by row.
constexpr size_t kRecordedBytesMax = 32 << 20;
constexpr size_t kTouchBytes = 100;       // overhead per row
constexpr size_t kRowBytesMax = 8 << 20;  // more would not fit into an answer

void pack_value(sqlite3_value* value, Packer* out) {
  const auto bytes = [&](const void* data) {
    return std::string_view(static_cast<const char*>(data),
                            data == nullptr ? 0 : static_cast<size_t>(sqlite3_value_bytes(value)));
  };
  switch (sqlite3_value_type(value)) {
    case SQLITE_INTEGER:
      return out->integer(sqlite3_value_int64(value));
    case SQLITE_FLOAT:
      return out->real(sqlite3_value_double(value));
    case SQLITE_TEXT:
      return out->text(bytes(sqlite3_value_text(value)));
    case SQLITE_BLOB:
      return out->blob(bytes(sqlite3_value_blob(value)));
    default:
      return out->nil();
  }
}

// The limits of earlier statements or of the last query must not interrupt the recorder's.
void lift_limits(raftcs_sm::Sqlite& db) { sqlite3_progress_handler(db.c(), 0, nullptr, nullptr); }

std::string packed(const std::vector<std::string>& names) {
  Packer out;
  out.array(names.size());
  for (const std::string& name : names) out.text(name);
  return out.str();
}

}  // namespace

std::string Recorder::name_of(raftcs_sm::Sqlite& db, std::string_view table) {
  lift_limits(db);
  Statement find(db,
                 "select name, type, wr from pragma_table_list where schema = 'main' "
                 "and name = ? collate nocase");
  if (!find.with(table).step()) throw Refused(SQLITE_ERROR, "no such table: " + std::string(table));
  std::string name(find.bytes(0));
  const std::string_view type = find.bytes(1);
  if (type != "table" || sqlite3_strnicmp(name.c_str(), "sqlite_", 7) == 0)
    throw Refused(SQLITE_ERROR, name + " cannot be followed: it is no ordinary table");
  if (find.integer(2) != 0)
    throw Refused(SQLITE_ERROR, name + " cannot be followed: it was made WITHOUT ROWID");
  Statement hidden(db,
                   "select count(*) = 3 from pragma_table_xinfo(?) "
                   "where name collate nocase in ('rowid', '_rowid_', 'oid')");
  if (hidden.with(std::string_view(name)).step() && hidden.integer(0) != 0)
    throw Refused(SQLITE_ERROR, name + " cannot be followed: its columns rowid, _rowid_ and oid " +
                                    "leave no name for the number of a row");
  return name;
}

void Recorder::check_all(raftcs_sm::Sqlite& db) {
  lift_limits(db);
  // Subscribers ask often, so name_of() reads the columns only of tables that might be refused.
  Statement suspects(db,
                     "select name from pragma_table_list where schema = 'main' and type = 'table' "
                     "and (wr or name in (select name from sqlite_schema "
                     "where instr(lower(sql), '_rowid_'))) order by name");
  try {
    while (suspects.step()) name_of(db, suspects.bytes(0));
  } catch (const Refused& why) {
    if (why.code() != SQLITE_ERROR) throw;
    throw Refused(SQLITE_ERROR, why.what() + std::string(". Name the tables to follow instead"));
  }
}

void Recorder::attach(sqlite3* db) {
  if (followed_.empty() && !observer_) return;
  sqlite3_preupdate_hook(
      db,
      [](void* self, sqlite3* of, int what, const char*, const char* table, sqlite3_int64 before,
         sqlite3_int64 after) {
        static_cast<Recorder*>(self)->note(of, what, table, before, after);
      },
      this);
}

void Recorder::note(sqlite3* db, int what, const char* table, int64_t before, int64_t after) {
  if (observer_) observer_(db, what, table, before);
  if (db_ == nullptr) return;
  if (what != SQLITE_INSERT) touch(db, table, before, true);
  if (what == SQLITE_INSERT || (what == SQLITE_UPDATE && before != after))
    touch(db, table, after, false);
}

void Recorder::begin(raftcs_sm::Sqlite& db) {
  db_ = followed_.empty() ? nullptr : &db;
  if (db_ != nullptr && std::exchange(connection_, db.connections()) != db.connections()) load();
}

void Recorder::stop() {
  if (std::exchange(db_, nullptr) == nullptr) return;
  touches_ = {};
  written_.clear();
  bytes_ = 0;
  may_have_new_ = may_have_lost_ = false;
}

// The hook misses rows that DROP TABLE, ALTER TABLE or CREATE TABLE AS SELECT change. An
// unrecognized statement counts as one of those. Only the text decides, because SQLite's in-memory
// state differs between members.
void Recorder::runs(std::string_view statement) {
  const auto skip = [&](std::string_view word) {
    const bool is_it =
        statement.size() > word.size() &&
        sqlite3_strnicmp(statement.data(), word.data(), static_cast<int>(word.size())) == 0;
    if (!is_it) return false;
    statement.remove_prefix(word.size());
    statement.remove_prefix(std::min(statement.find_first_not_of(" \t\r\n\f"), statement.size()));
    return true;
  };
  const bool creates = skip("create");
  if (!creates && !skip("drop")) {
    may_have_lost_ = may_have_lost_ || skip("alter");
    return;
  }
  may_have_new_ = true;
  for (const char* harmless : {"index", "unique", "trigger", "view", "virtual"})
    if (skip(harmless)) return;
  const auto selects = [&] {
    while (!statement.empty() && !skip("select")) statement.remove_prefix(1);
    return !statement.empty();
  };
  may_have_lost_ = may_have_lost_ || !creates || selects();
}

// False if the statement had no effect, as with IF EXISTS.
bool Recorder::has_altered() {
  Statement now(*db_, "pragma schema_version");
  return now.step() && static_cast<uint32_t>(now.integer(0)) != db_->schema_version();
}

// Reads the definitions of the tables that can have a feed.
void Recorder::load() {
  lift_limits(*db_);
  tables_.clear();
  Statement tables(*db_,
                   "select name from pragma_table_list where schema = 'main' and type = 'table' "
                   "and wr = 0 and name not like 'sqlite!_%' escape '!'");
  Statement columns(*db_,
                    "select name, cid, pk, hidden from pragma_table_xinfo(?) order by pk, cid");
  while (tables.step()) {
    const std::string name(tables.bytes(0));
    if (followed_.count("") == 0 && followed_.count(name) == 0) continue;
    Table table;
    std::vector<std::string> free = {"rowid", "_rowid_", "oid"};
    int first_computed = INT32_MAX;
    columns.with(name);
    while (columns.step()) {
      const std::string column(columns.bytes(0));
      std::erase_if(free, [&](const std::string& one) {
        return sqlite3_stricmp(one.c_str(), column.c_str()) == 0;
      });
      const auto number = static_cast<int>(columns.integer(1));
      if (columns.integer(3) == 2) first_computed = std::min(first_computed, number);
      if (columns.integer(2) == 0) continue;
      table.keys.push_back(number);
      table.key_names.push_back(column);
    }
    if (free.empty()) continue;  // see name_of()
    table.row_number = free.front();
    // SQLite versions number the columns after a generated one differently in their hooks.
    if (!table.keys.empty() &&
        *std::max_element(table.keys.begin(), table.keys.end()) > first_computed)
      table.keys.clear();
    if (table.keys.empty()) table.key_names = {table.row_number};
    tables_.emplace(name, std::move(table));
  }
}

Recorder::Written& Recorder::written(const char* table) {
  for (Written& one : written_)
    if (one.name == table) return one;
  const auto known = tables_.find(std::string(table));
  // An unknown table may have been created by this command.
  const bool is_followed = known != tables_.end() ||
                           (may_have_new_ && (followed_.count("") + followed_.count(table)) != 0);
  written_.push_back({table, is_followed, {}, {}});
  if (known != tables_.end()) written_.back().keys = known->second.keys;
  return written_.back();
}

void Recorder::touch(sqlite3* db, const char* table, int64_t row, bool was_there) {
  if (bytes_ > kRecordedBytesMax) return;
  Written& to = written(table);
  if (!to.is_followed || !to.rows.insert(row).second) return;
  Packer key;
  if (was_there && !to.keys.empty()) {
    key.array(to.keys.size());
    for (const int column : to.keys) {
      sqlite3_value* value = nullptr;
      sqlite3_preupdate_old(db, column, &value) == SQLITE_OK ? pack_value(value, &key) : key.nil();
    }
  }
  bytes_ += kTouchBytes + key.size();
  touches_.push_back({&to, row, was_there, key.str()});
}

// The rows of one table as they are now.
class Recorder::Reader {
 public:
  Reader(raftcs_sm::Sqlite& db, const std::string& name, const Table& table)
      : table_(table),
        select_(db, "select " + (table.keys.empty() ? table.row_number + ", " : "") + "* from " +
                        quoted(name) + " where " + table.row_number + " = ?") {
    now_.made = select_.c();
    now_.width = sqlite3_column_count(select_.c());
    std::vector<std::string> columns;
    columns.reserve(static_cast<size_t>(now_.width));
    for (int i = 0; i < now_.width; ++i) columns.emplace_back(sqlite3_column_name(now_.made, i));
    told = {name, packed(columns), packed(table.key_names)};
  }

  bool find(int64_t row) { return select_.with(row).step(); }
  bool is_too_large() const { return least_row_bytes(now_) > kRowBytesMax; }
  std::string row() const {
    Packer out;
    pack_row(now_, &out);
    return out.str();
  }
  std::string key() const {
    Packer out;
    out.array(std::max<size_t>(table_.keys.size(), 1));
    if (table_.keys.empty()) pack_value(sqlite3_column_value(now_.made, 0), &out);
    for (const int column : table_.keys) pack_value(sqlite3_column_value(now_.made, column), &out);
    return out.str();
  }

  Recorded::Table told;

 private:
  const Table& table_;
  Statement select_;
  Prepared now_;
};

Recorded Recorder::end() {
  Recorded out;
  if (db_ == nullptr) return out;
  raftcs_sm::Sqlite& db = *db_;
  lift_limits(db);
  out.is_lost = bytes_ > kRecordedBytesMax || (may_have_lost_ && has_altered());
  if (out.is_lost || touches_.empty()) return out;
  if (may_have_new_) load();

  std::map<const Written*, std::pair<size_t, std::optional<Reader>>> readers;
  std::vector<Recorded::Change> others;
  size_t bytes = 0;
  for (const Touch& touch : touches_) {
    auto [found, is_new] = readers.try_emplace(touch.table);
    auto& [number, reader] = found->second;
    if (const auto table = tables_.find(touch.table->name); is_new && table != tables_.end()) {
      number = out.tables.size();
      out.tables.push_back(reader.emplace(db, table->first, table->second).told);
    }
    if (!reader) continue;
    const bool is_there = reader->find(touch.row);
    if (is_there && reader->is_too_large()) return {{}, {}, true};
    std::string key = touch.key;
    if (key.empty()) {
      Packer row;
      row.array(1);
      row.integer(touch.row);
      key = row.str();
    }
    const bool is_same = touch.was_there && is_there && key == reader->key();
    // Report deletions first: another row may now have the same key.
    if (touch.was_there && !is_same) out.changes.push_back({number, "delete", key});
    if (is_there) others.push_back({number, is_same ? "update" : "insert", reader->row()});
    const size_t size = std::max(key.size(), is_there ? others.back().row.size() : 0);
    bytes += size + kTouchBytes;
    if (size > kRowBytesMax || bytes > kRecordedBytesMax) return {{}, {}, true};
  }
  out.changes.insert(out.changes.end(), std::make_move_iterator(others.begin()),
                     std::make_move_iterator(others.end()));
  return out;
}

}  // namespace sql
