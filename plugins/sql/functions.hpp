// functions.hpp: functions that SQLite does not have and that programs expect, above all
// frameworks.
//
// regexp(), lpad(), rpad(), repeat(), reverse(), cot(), bitxor(), the variances and deviations, and
// those that Django calls for dates and times. All give the same on each member: they know no
// clock, no language and no time zones. A zone is "UTC", "UTC+05:30", or a table of what held since
// when:
// "@0:3600,1774746000:7200" has seconds since 1970, and the seconds that its clocks are ahead.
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

// Those of dates.cpp and digests.cpp, for add_functions.
void add_date_functions(sqlite3* db);
void add_digest_functions(sqlite3* db);

}  // namespace sql
