// child_rows.hpp: keeps child rows that would be lost only because foreign keys are on by default.
//
// SQLite's default is off, and programs rely on that when they rebuild a table or replace a parent
// row. So until a command sets PRAGMA foreign_keys, only DELETE runs ON DELETE actions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raftcs_sqlite.hpp"
#include "recorder.hpp"

namespace sql {

// The tables of foreign keys whose ON DELETE action changes rows.
class DeleteActions {
 public:
  explicit DeleteActions(raftcs_sm::Sqlite& db) : db_(db) {}

  // Whether this INSERT or UPDATE may replace a parent row. The answer depends only on the text and
  // the schema, so it is the same on all members.
  bool may_replace_parent(std::string_view statement, bool mentions_replace);
  // These two require that may_replace_parent() has returned true.
  bool is_parent(const char* table) const { return schema_->parents.contains(table); }
  bool is_child(const char* table) const { return schema_->children.contains(table); }

 private:
  struct Schema {
    uint64_t connection = 0, alterations = 0;
    TableNames replacing{};  // may have a constraint with ON CONFLICT REPLACE
    bool has_keys = false;   // the two sets below were read
    TableNames parents{}, children{};
  };
  void read_keys();

  raftcs_sm::Sqlite& db_;
  std::optional<Schema> schema_;
};

// Lives from before a statement is prepared until after it is reset.
class ChildGuard {
 public:
  ChildGuard(raftcs_sm::Sqlite& db, Recorder* recorder) : db_(db), recorder_(recorder) {}
  ~ChildGuard();
  ChildGuard(const ChildGuard&) = delete;
  ChildGuard& operator=(const ChildGuard&) = delete;

  static bool drops_or_alters(std::string_view statement);
  void suspend_keys();

  // Sets a savepoint, and notes whether a replaced row runs an ON DELETE action.
  void watch(const DeleteActions& actions);
  bool has_lost_children() const { return has_run_action_ && has_written_parent_; }
  // Returns to the savepoint, so that the statement can run again without foreign keys.
  void undo();

 private:
  void note_change(int what, const char* table);
  void enable_keys(bool is_on);

  raftcs_sm::Sqlite& db_;
  Recorder* const recorder_;
  const DeleteActions* watched_ = nullptr;
  bool is_suspended_ = false;
  bool is_deleting_parent_ = false, has_run_action_ = false, has_written_parent_ = false;
};

}  // namespace sql
