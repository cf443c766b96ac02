// statements.hpp: SQL text as statements, and what each of them needs.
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
  size_t line = 1;   // where it begins
  StatementKind kind = StatementKind::kCommand;
};

struct Script {
  std::vector<Statement> statements;
  // Behind the last semicolon that ends a statement: the beginning of a further one, or nothing.
  Statement rest;
};

// Statements end where sqlite3_complete() sees an end: not in texts, comments and triggers.
Script split_statements(std::string_view text);
// What only reads is a query. In doubt it is a command, which is right for everything.
StatementKind kind_of_statement(std::string_view statement);

// What a PRAGMA sets that belongs to a connection, such as "foreign_keys"; else nothing.
std::string setting_of(std::string_view statement);
// The value that the statement sets, if it is PRAGMA busy_timeout.
std::optional<int32_t> busy_timeout_ms_of(std::string_view statement);

// SAVEPOINT, RELEASE or ROLLBACK TO.
bool is_about_savepoint(std::string_view statement);

// sqlite3's `.schema` shows how it has made its own tables, and nobody else may make them.
bool makes_table_of_sqlite(std::string_view statement);

// A name as SQL has it, whatever is in it.
std::string quoted_name(std::string_view name);

}  // namespace tools
