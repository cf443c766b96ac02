// tuning.hpp: PRAGMAs that tune a file or a connection and cannot change a result. Programs written
// for SQLite send them when they connect, so the service accepts them and does nothing.
#pragma once

#include <optional>
#include <string>

namespace sql {

// A SELECT that gives the row that a program expects of this PRAGMA, or "" if it gives none.
// Returns nullopt for other PRAGMAs. `value` may be NULL.
std::optional<std::string> tuning_reply(const char* name, const char* value);

}  // namespace sql
