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
  kCommand = 0,  // right for everything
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
  size_t behind = 0;                       // where the next one begins
  bool is_complete = false;                // a semicolon ends it
  bool is_several = false;                 // with whole_text()
  bool is_block = false;                   // whole_text() has left out BEGIN and COMMIT
  bool is_busy_timeout = false;            // that PRAGMA, which a client answers itself
  std::optional<int32_t> busy_timeout_ms;  // that it sets
};

// The first one of a text; one without text if there is none. It ends where sqlite3_complete() sees
// an end: not in texts, comments and triggers.
Statement first_statement(std::string_view text);

// All of a text as one. Several statements are a query if all of them are. BEGIN and COMMIT around
// the others are left out unless the text is `within` a transaction: a command is one. Nothing, if
// they, or the like, are elsewhere.
std::optional<Statement> whole_text(std::string_view text, bool within);

// BEGIN, COMMIT and the like: not for the service, but for the client.
inline bool goes_by_itself(Kind kind) { return kind >= Kind::kBegin; }

// The names of its parameters with their signs, in SQLite's order; "" for question marks.
constexpr size_t kParametersMax = 32766;
std::vector<std::string> parameters_of(std::string_view statement);

// As SQLite compares names: only ASCII letters are the same in both cases.
std::string folded(std::string_view name);

// Is this word in it, in any case of letters? May also be in a text or comment.
bool mentions(std::string_view statement, std::string_view word);

}  // namespace raftcs::sql
