// child_rows.cpp: see child_rows.hpp.
#include "child_rows.hpp"

#include "memory.hpp"
#include "statement.hpp"
#include "tokens.hpp"

namespace sql {

bool DeleteActions::may_replace_parent(std::string_view statement, bool mentions_replace) {
  if (!schema_ || schema_->connection != db_.connections() ||
      schema_->alterations != db_.alterations()) {
    Schema fresh{db_.connections(), db_.alterations()};
    Statement table(db_,
                    "select name from sqlite_schema where type = 'table' and "
                    "instr(lower(sql), 'replace')");
    while (table.step()) fresh.replacing.emplace(table.bytes(0));
    schema_ = std::move(fresh);
  }
  if (!mentions_replace && schema_->replacing.empty()) return false;
  if (!schema_->has_keys) read_keys();
  if (schema_->parents.empty()) return false;
  for (Tokens at(statement); !at.now().empty(); at.next()) {
    const std::string name = at.name();
    if (schema_->parents.contains(name) && (mentions_replace || schema_->replacing.contains(name)))
      return true;
  }
  return false;
}

// The table-valued form of the PRAGMA would count as a change of the schema.
void DeleteActions::read_keys() {
  constexpr int kParentColumn = 2, kOnDeleteColumn = 6;
  Statement table(db_,
                  "select name from sqlite_schema where type = 'table' and rootpage != 0 and "
                  "instr(lower(sql), 'delete')");
  while (table.step()) {
    const std::string name(table.bytes(0));
    for (Statement key(db_, "pragma foreign_key_list(" + quoted(name) + ")"); key.step();) {
      const std::string_view action = key.bytes(kOnDeleteColumn);
      if (action == "NO ACTION" || action == "RESTRICT") continue;
      schema_->parents.emplace(key.bytes(kParentColumn));
      schema_->children.insert(name);
    }
  }
  schema_->has_keys = true;
}

ChildGuard::~ChildGuard() {
  if (watched_ != nullptr) {
    sqlite3_preupdate_hook(db_.c(), nullptr, nullptr);
    if (recorder_ != nullptr) recorder_->attach(db_.c());
    // This fails if the statement has ended the transaction, and the savepoint with it.
    sqlite3_exec(db_.c(), "release raftcs_replace", nullptr, nullptr, nullptr);
    suspend_keys();  // see watch()
  }
  if (is_suspended_) enable_keys(true);
}

bool ChildGuard::drops_or_alters(std::string_view statement) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";  // a blank to SQLite
  for (;;) {
    const Tokens first(statement);
    if (first.now().starts_with(kByteOrderMark))
      statement.remove_prefix(first.begin() + kByteOrderMark.size());
    else if (first.is(";") || first.is("\v"))
      statement.remove_prefix(first.end());
    else
      return first.is("drop") || first.is("alter");
  }
}

void ChildGuard::enable_keys(bool is_on) {
  sqlite3_db_config(db_.c(), SQLITE_DBCONFIG_ENABLE_FKEY, is_on ? 1 : 0, nullptr);
  is_suspended_ = !is_on;
}

void ChildGuard::suspend_keys() { enable_keys(false); }

void ChildGuard::watch(const DeleteActions& actions) {
  db_.exec("savepoint raftcs_replace");
  watched_ = &actions;
  sqlite3_preupdate_hook(
      db_.c(),
      [](void* self, sqlite3* of, int what, const char*, const char* table, sqlite3_int64 before,
         sqlite3_int64 after) {
        auto& guard = *static_cast<ChildGuard*>(self);
        if (guard.recorder_ != nullptr) guard.recorder_->note(of, what, table, before, after);
        try {
          guard.note_change(what, table);
        } catch (const std::bad_alloc&) {
          StatementMemory::report_shortage();
        }
      },
      this);
  // SQLite compiles a DELETE differently under a hook, which leaves other pages. Switching foreign
  // keys makes it compile all statements again, whatever this member has cached.
  enable_keys(false);
  enable_keys(true);
}

// A statement that both deletes and writes rows of a parent table itself replaces them.
void ChildGuard::note_change(int what, const char* table) {
  if (sqlite3_preupdate_depth(db_.c()) > 0) {
    has_run_action_ |= is_deleting_parent_ && what != SQLITE_INSERT && watched_->is_child(table);
  } else if (watched_->is_parent(table)) {
    is_deleting_parent_ = what == SQLITE_DELETE;
    has_written_parent_ |= !is_deleting_parent_;
  }
}

void ChildGuard::undo() {
  db_.exec("rollback to raftcs_replace");
  suspend_keys();
}

}  // namespace sql
