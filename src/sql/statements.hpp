// statements.hpp: client-side splitting and classification of SQL statements.
//
// The service has the real parser. Misclassification only costs time: a statement not known to be
// read-only is sent as a command, which can also read.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace raftcs::sql {

enum class Kind : int32_t {
  kCommand = 0,  // safe for any statement
  kQuery = 1,
  kSetting = 2,  // a PRAGMA that belongs to a connection
  kBegin = 3,
  kBeginLocked = 4,  // BEGIN IMMEDIATE, or EXCLUSIVE
  kCommit = 5,
  kRollback = 6,
  kSavepoint = 7,
  kRelease = 8,
  kRollbackTo = 9,
};

struct Statement {
  std::string_view text;  // without blanks and comments around it, and without its semicolon
  Kind kind = Kind::kCommand;
  std::string_view name;                   // of a setting or a savepoint, without quotes
  size_t behind = 0;                       // the offset at which the next statement begins
  bool is_complete = false;                // a semicolon ends it
  bool is_several = false;                 // whole_text() found several statements
  bool is_block = false;                   // whole_text() has left out BEGIN and COMMIT
  bool is_busy_timeout = false;            // PRAGMA busy_timeout, which the client answers itself
  std::optional<int32_t> busy_timeout_ms;  // the value that this PRAGMA sets
};

// Returns the first statement, whose text is empty if there is none. As in sqlite3_complete(), a
// semicolon in a string, comment or trigger does not end it.
Statement first_statement(std::string_view text);

// Treats the whole text as one statement, which is a query if all its parts are. An enclosing BEGIN
// and COMMIT are dropped unless the text is `within` a transaction, because a command is atomic.
// Returns nullopt if transaction control appears elsewhere among several statements.
std::optional<Statement> whole_text(std::string_view text, bool within);

// True for transaction control (BEGIN, COMMIT, savepoints), which the client handles itself.
inline bool is_transaction_control(Kind kind) { return kind >= Kind::kBegin; }

// parameters_of() returns the names with their prefixes, in SQLite's order; "" for question marks.
constexpr size_t kParametersMax = 32766;
std::vector<std::string> parameters_of(std::string_view statement);

// Converts ASCII letters to lower case, as SQLite does to compare names.
std::string folded(std::string_view name);

// Searches for the lower-case `word`, ignoring case. Also matches inside strings and comments.
bool mentions(std::string_view statement, std::string_view word);

}  // namespace raftcs::sql
