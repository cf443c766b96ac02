// sql_script.hpp: runs statements and prints their results.
#pragma once

#include <string>
#include <vector>

#include "raftcs/sql/sql_service.hpp"
#include "raftcs/sql/statements.hpp"

namespace tools {

// Statements that are sent together.
struct ScriptPart {
  size_t first = 0;
  size_t end = 0;
  bool is_query = false;
  bool is_together = false;  // from BEGIN to COMMIT, which are not in it
};

// Without BEGIN, all that writes and what stands between is one part. Throws Failure(kUsage) for a
// COMMIT without BEGIN and the like.
std::vector<ScriptPart> parts_of(const std::vector<Statement>& statements);

// Those of the statements that set something go before what follows.
void keep_settings(SqlService& service, const std::vector<Statement>& statements, size_t first,
                   size_t end, bool is_block = false);

class SqlRunner {
 public:
  // `tells_changes`: how many rows have changed is told, as people want to know it.
  SqlRunner(const Context& context, SqlService& service, bool tells_changes)
      : context_(context), service_(service), tells_changes_(tells_changes) {}

  // A failure names the statement, and says what had taken effect before.
  void run(const std::vector<Statement>& statements);
  void run(const Statement& statement, const SqlParameters& parameters);
  void print(const SqlResult& result, After after) const;

 private:
  void query(const std::vector<std::string>& packed);

  const Context& context_;
  SqlService& service_;
  bool tells_changes_;
};

}  // namespace tools
