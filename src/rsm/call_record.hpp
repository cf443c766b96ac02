// call_record.hpp: reports the state machine call in progress to a recorder whose storage outlives
// the process, because a plugin can crash or exit in any function.
#pragma once

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/strong_id.hpp"

namespace raftcs::rsm {

struct CallPlace {
  std::string_view function;
  Index entry;  // 0: it belongs to none
  std::string_view service, type;
  uint32_t apply_version = 0;
};

// What Service::call gives for a call that is not made: on all replicas alike, it does nothing.
constexpr raftcs_status_t kCallSkipped = INT32_MIN;

// The others cannot be left out: without them there is no state.
inline bool can_be_skipped(std::string_view function) {
  constexpr std::string_view kSkipped[] = {"apply", "timer", "session_started", "session_ended",
                                           "session_presence"};
  return std::find(std::begin(kSkipped), std::end(kSkipped), function) != std::end(kSkipped);
}

class CallRecord {
 public:
  virtual ~CallRecord() = default;
  // Not OK: the call must not be made. kCallSkipped: and the service goes on without it.
  virtual Status begins(const CallPlace& place) = 0;
  // Gives the status that counts, and why where it is another one.
  virtual raftcs_status_t ends(raftcs_status_t status, std::string* what) = 0;
};

}  // namespace raftcs::rsm
