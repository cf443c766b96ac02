// id_allocator.hpp: gives the new rows of a transaction its reserved ids, and makes all other
// inserts skip them (reservations.hpp).
//
// A statement runs unchanged whenever SQLite would choose the right ids itself. The statements of
// this class do not count against the work limits, because a warm replica runs fewer of them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "insert_text.hpp"
#include "recorder.hpp"
#include "reservations.hpp"
#include "skipped_ids.hpp"
#include "statement.hpp"

namespace sql {

class IdAllocator {
 public:
  static constexpr int64_t kIdMax = INT64_MAX / 2;  // larger ids are left to SQLite
  struct Ids {
    std::string table;
    int64_t first = 0, count = 0;
    bool is_reserved = false;
  };
  struct Next {  // for the statement that runs
    int64_t id;
    int64_t free_from;  // no row or reservation has this id or a larger one
  };
  struct Rewritten {
    std::string sql;      // empty: the statement runs as it is
    size_t replaced = 0;  // bytes of the original text
  };

  explicit IdAllocator(raftcs_sm::Sqlite& db) : db_(db) {}

  void add_function();  // to the current connection, unless it has it
  // For the statements that follow. `skipped` is NULL in a query.
  void use(const Reservations& reservations, std::string_view owner, SkippedIds* skipped);
  void end_transaction();
  void note_row(const char* table, int64_t id);  // that a trial has written

  // Chooses the ids of the next statement, which is a new step. Nullopt: it cannot be given any.
  std::optional<Ids> choose(std::string_view sql, int64_t last_change);
  bool has_rows(const Ids& ids);
  // Gives the next statement the ids from `first` on. False: they are not free.
  bool pin(std::string_view sql, int64_t first);
  // Where a reservation begins, if a trial asked for `first`. `is_unchanged`: the database is
  // still as that trial saw it.
  int64_t grant(const std::string& table, int64_t first, bool is_unchanged);
  int64_t highest_reserved(const std::string& table) const;  // by others; 0 if none
  // Whether ids from `first` on are so far above the table's that they follow an explicit id.
  bool is_far_ahead(const std::string& table, int64_t first);

  bool is_active() const { return pinned_ || next_ || !others_.empty(); }
  // Must precede each statement while is_active().
  Rewritten prepare(std::string_view sql);
  // For a statement that is undone and run again.
  const std::optional<Next>& next() const { return next_; }
  void rewind(const std::optional<Next>& to) { next_ = to; }

 private:
  struct Table {
    std::string name, id_column;
    std::vector<std::string> columns;
    std::string largest_sql, range_sql;
    bool has_sequence = false;  // AUTOINCREMENT
    bool has_triggers = false;
  };
  struct Schema {
    explicit Schema(raftcs_sm::Sqlite& db);
    uint64_t connection, alterations;
    std::map<std::string, Table, NoCase> tables;  // without id_column: not read yet
    TableNames trigger_targets;
    Statements statements;
  };
  struct Insert {
    InsertText text;
    const Table* table;
  };

  Schema& schema();
  const Table* find(const std::string& name);
  std::optional<Insert> parse(std::string_view sql);
  int64_t sequence(const Table& table);
  int64_t usual_id(const Table& table);  // that SQLite would choose
  bool claim(const Table& table, int64_t first, int64_t count);
  void advance_sequences(std::string_view statement, const Table* except);
  static void row_id(sqlite3_context* call, int count, sqlite3_value** values);

  raftcs_sm::Sqlite& db_;
  std::optional<Schema> schema_;
  std::optional<uint64_t> function_connection_;
  uint64_t alterations_ = 0;  // when the last transaction ended
  std::vector<Reservation> own_, others_;
  SkippedIds* skipped_ = nullptr;
  std::map<std::string, int64_t, NoCase> written_;  // the largest id, by table
  std::optional<int64_t> pinned_;
  std::optional<Next> next_;
};

}  // namespace sql
