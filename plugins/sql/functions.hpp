// functions.hpp: functions that SQLite does not have and that programs expect, above all
// frameworks.
//
// regexp(), lpad(), rpad(), repeat(), reverse(), cot(), bitxor(), the variances and deviations, and
// Django's date and time functions. All are deterministic: they use no clock, locale or time zone
// database. A zone is "UTC", "UTC+05:30", or a transition table such as "@0:3600,1774746000:7200":
// pairs of Unix time and UTC offset in seconds.
#pragma once

#include <sqlite3.h>

#include <chrono>
#include <optional>

namespace sql {

// When the running query has to end. Commands have none.
struct Deadline {
  std::optional<std::chrono::steady_clock::time_point> at;
  bool has_passed() const { return at && std::chrono::steady_clock::now() > *at; }
};

// Throws std::bad_alloc.
void add_functions(sqlite3* db, Deadline* deadline);

// Each call reads `has_corrected_durations`, which follows the behaviour version.
void add_date_functions(sqlite3* db, bool* has_corrected_durations);

// Those of digests.cpp, for add_functions.
void add_digest_functions(sqlite3* db);

}  // namespace sql
