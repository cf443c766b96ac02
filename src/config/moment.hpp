// moment.hpp: a user-specified point in a cluster's history.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.hpp"

namespace raftcs::config {

struct Moment {         // one of them, or none
  uint64_t index = 0;   // the last entry that belongs to it
  int64_t wall_ms = 0;  // since 1970
  bool is_none() const { return index == 0 && wall_ms == 0; }
  bool operator==(const Moment&) const = default;
};

// "48211", or "2026-12-20 14:03:10", also with T, without seconds, with their fraction, and with Z
// or +01:00 behind: without one of these it is UTC. "" is none.
Result<Moment> parse_moment(std::string_view text);
// "2026-12-20 14:03:10 UTC"
std::string time_text(int64_t wall_ms);

}  // namespace raftcs::config
