// sql_script.hpp: runs statements and prints their results.
#pragma once

#include <string>
#include <vector>

#include "cli/sql/sql_service.hpp"
#include "cli/sql/statements.hpp"

namespace tools {

// Statements that are sent together.
struct ScriptPart {
  size_t first = 0;
  size_t end = 0;
  bool is_query = false;
  bool is_together = false;  // the part lies between BEGIN and COMMIT, and excludes both
};

// Splits a script into parts. Outside BEGIN blocks, writes and the statements between them form one
// part. Throws Failure(kUsage) for unbalanced blocks, such as a COMMIT without BEGIN.
std::vector<ScriptPart> parts_of(const std::vector<Statement>& statements);

// Remembers the connection settings among statements [first, end) for later commands.
void keep_settings(SqlService& service, const std::vector<Statement>& statements, size_t first,
                   size_t end, bool is_block = false);

class SqlRunner {
 public:
  // With `prints_changes`, the runner also prints the number of changed rows.
  SqlRunner(const Context& context, SqlService& service, bool prints_changes)
      : context_(context), service_(service), prints_changes_(prints_changes) {}

  // A failure names the statement, and says what had taken effect before.
  void run(const std::vector<Statement>& statements);
  void run(StatementKind kind, const std::string& packed);
  void print(const SqlResult& result, After after) const;

 private:
  void query(const std::vector<std::string>& packed);

  const Context& context_;
  SqlService& service_;
  bool prints_changes_;
};

}  // namespace tools
