// moment.hpp: a user-specified point in a cluster's history.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace raftcs::config {

struct Moment {         // at most one field is set
  uint64_t index = 0;   // the last entry to include
  int64_t wall_ms = 0;  // since 1970
  bool is_none() const { return index == 0 && wall_ms == 0; }
  bool operator==(const Moment&) const = default;
};

// Parses a log index, "48211", or a time, "2026-12-20 14:03:10". A time may use T, omit the
// seconds, have a fraction, and end in UTC, Z or +01:00; the default is UTC. "" gives no moment.
Result<Moment> parse_moment(std::string_view text);
// "2026-12-20 14:03:10.250 UTC", which parse_moment() reads back exactly.
std::string time_text(int64_t wall_ms);

}  // namespace raftcs::config
