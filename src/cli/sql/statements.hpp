// statements.hpp: splits SQL text into statements and classifies them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace tools {

enum class StatementKind { kQuery, kCommand, kBegin, kCommit, kRollback, kSetting };

struct Statement {
  std::string text;  // without blanks and comments around it, and without its semicolon
  size_t line = 1;   // the line on which the statement starts
  StatementKind kind = StatementKind::kCommand;
};

struct Script {
  std::vector<Statement> statements;
  // The unfinished statement after the last terminating semicolon. Its text may be empty.
  Statement rest;
};

// Splits as sqlite3_complete() does, ignoring semicolons in strings, comments and triggers.
Script split_statements(std::string_view text);
// A read-only statement is a query. A doubtful one is a command, which is always safe.
StatementKind kind_of_statement(std::string_view statement);

// Returns the connection setting that a PRAGMA changes, such as "foreign_keys", or an empty string.
std::string setting_of(std::string_view statement);
// The value that the statement sets, if it is PRAGMA busy_timeout.
std::optional<int32_t> busy_timeout_ms_of(std::string_view statement);

// Returns whether the statement is SAVEPOINT, RELEASE or ROLLBACK TO.
bool is_about_savepoint(std::string_view statement);

// Recognizes CREATE statements for SQLite's internal tables. `.schema` in sqlite3 prints them, but
// only SQLite itself may run them.
bool makes_table_of_sqlite(std::string_view statement);

// Quotes any string as an SQL identifier.
std::string quoted_name(std::string_view name);

}  // namespace tools
