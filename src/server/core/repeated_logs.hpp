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
  // `line` as it is to be told now; empty: it is only counted. `what` tells apart what is counted
  // together.
  std::string tell(const std::string& what, const std::string& line, Mono now);

 private:
  struct Told {
    Mono at, last;       // when it was told, and when it happened last
    DurationNs pause;    // between the two
    uint64_t since = 0;  // how often it has happened after it was told
  };
  bool has_room(Mono now);

  std::map<std::string, Told> told_;
};

}  // namespace raftcs::server
