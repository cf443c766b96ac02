// call_record.hpp: reports the state machine call in progress to a recorder whose storage outlives
// the process, because a plugin can crash or exit in any function.
#pragma once

#include <algorithm>
#include <functional>
#include <iterator>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "base/strong_id.hpp"

namespace raftcs::rsm {

struct CallPlace {
  std::string_view function;
  Index entry;  // 0 if the call belongs to no entry
  std::string_view service, type;
  uint32_t apply_version = 0;
};

// Service::call returns this for a skipped call, which has no effect on any replica.
constexpr raftcs_status_t kCallSkipped = INT32_MIN;

// Other functions cannot be skipped, because the service would have no state without them.
inline bool can_be_skipped(std::string_view function) {
  constexpr std::string_view kSkipped[] = {"apply", "timer", "session_started", "session_ended",
                                           "session_presence"};
  return std::find(std::begin(kSkipped), std::end(kSkipped), function) != std::end(kSkipped);
}

// Makes the calls of one service's part of a node's snapshot, on any thread.
using SnapshotCalls = std::function<raftcs_status_t(std::string_view function,
                                                    const std::function<raftcs_status_t()>& call)>;

class CallRecord {
 public:
  virtual ~CallRecord() = default;
  // The call must not be made unless this returns OK. After kCallSkipped, the service continues.
  virtual Status begins(const CallPlace& place) = 0;
  // Returns the effective status. If that differs from `status`, `what` gets the reason.
  virtual raftcs_status_t ends(raftcs_status_t status, std::string* what) = 0;
  // Fails if the service must not be asked for a snapshot. An empty result needs no recording.
  virtual Result<SnapshotCalls> snapshot_calls(const CallPlace&) { return SnapshotCalls(); }
};

}  // namespace raftcs::rsm
