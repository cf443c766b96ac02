// repeated_logs.hpp: logs an event that keeps repeating once, and then only with a count.
//
// Threads: none.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/time.hpp"

namespace raftcs::server {

class Repeats {
 public:
  // Returns the line to log now, or an empty string if the event is only counted. Events with the
  // same `what` are counted together.
  std::string tell(const std::string& what, const std::string& line, Mono now);

 private:
  struct Logged {
    Mono at, last;       // when the event was last logged, and when it last occurred
    DurationNs pause;    // the minimum time from `at` to the next line
    uint64_t since = 0;  // occurrences since `at`
  };
  bool has_room(Mono now);

  std::map<std::string, Logged> logged_;
};

}  // namespace raftcs::server
