// batch.hpp: the calls that a node gives to a worker, their results, and the encoding of both.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "rsm/ops.hpp"
#include "table_store/memory.hpp"

namespace raftcs::tables {

// A worker may have loaded another libraftcs than its node. Raise this with any change of these
// messages or of table_store/page.hpp.
constexpr uint32_t kWorkerProtocol = 2;
// A worker starts no further call of a batch after this time.
constexpr DurationNs kBatchSliceNs = 20 * kNsPerMs;
// Small batches let the log work on one while the worker runs the next.
constexpr size_t kBatchCallsMax = 256, kBatchBytesMax = 1 << 20;
constexpr uint64_t kPushHeadBytes = 16;        // what a push counts for, besides its payload
constexpr size_t kReasonBytesMax = 2000;       // of a failure
constexpr uint64_t kResultBytesMax = 4 << 20;  // a batch ends early beyond this

constexpr uint64_t kNoQuota = UINT64_MAX;
constexpr uint64_t kGrowthPerWrittenByteMax = 4;  // the smallest rows are mostly overhead
constexpr std::string_view kOverQuotaReason =
    "it adds more data than the memory quota of the tables has room for. Delete rows, or see "
    "'raftcs table quota'";

struct Clocks {
  int64_t cluster_ms = 0, wall_ms = 0;

  int64_t of(int32_t clock) const;  // a raftcs_timer_clock_t
};

// How much the calls of a batch may add to the tables (quota.hpp).
struct Allowance {
  uint64_t room_bytes = kNoQuota;  // a call that exceeds this fails
  // The part of the room that other services cannot take meanwhile. The leader may still refuse a
  // call that exceeds it, so that call ends the batch.
  uint64_t reserved_bytes = kNoQuota;

  void spend(uint64_t bytes) {
    room_bytes -= std::min(room_bytes, bytes);
    reserved_bytes -= std::min(reserved_bytes, bytes);
  }
};

struct Call {
  enum class Kind : uint8_t {
    command,
    query,
    task,      // the payload is the key of its row
    duplicate  // of a command that the log already knows, so it does not run
  };
  Kind kind = Kind::command;
  SessionNum session{};
  Bytes caller{}, payload{};
  Bytes failure{};           // not empty: it fails for this reason, without running
  uint64_t fingerprint = 0;  // equal for all attempts of one request
  Bytes user{};              // for whom the caller vouches; empty: the caller
  bool is_watched = false;   // the result of this query lists what it has read
};

struct Limits {
  uint64_t transaction_bytes = 16 << 20;  // writes, pushes and the reply
  uint64_t row_bytes = 8 << 20;
  uint64_t timers = 10'000'000;
  // Session hooks that may wait or fail while the tables exceed their quota. Not sent to workers.
  uint64_t pending_hooks = 200'000;
  uint64_t step_rows = 2000;  // that one step of an index build visits. Not sent to workers
};

// Above that of any cluster. Only at this level does a call warn of what is probably a mistake.
constexpr uint32_t kHarnessLevel = UINT32_MAX;

struct Batch {
  store::Offset root = 0;  // of the applied tables
  uint64_t segments = 0, head = 0;
  // That of the first call's transaction. If it follows `head`, no transaction is in flight.
  uint64_t first_number = 0;
  Clocks now{};
  Limits limits{};
  std::vector<SessionNum> full_sessions{};  // pushes to these are refused
  std::vector<Call> calls{};
  Allowance allowance{};
  uint32_t cluster_level = 0;
};

struct CallResult {
  bool has_failed = false;  // then `reply` is the reason
  int32_t app_code = 0;
  Bytes reply{}, writes{};
  std::vector<rsm::Answers::Push> pushes{};
  bool is_wrong_thread = false;  // it failed for that reason; not part of a worker's reply
  uint64_t growth_bytes = 0;     // the net growth of the tables' data; 0 if it shrinks
  Bytes note{};  // for the node's log only: the traceback of a failure, or else a warning
  bool awaits_index = false;  // it failed only because an index is not ready, and has no writes
  bool depends_on_caller = true;
  Bytes reads{};                   // of a watched query; see read_set.hpp
  bool depends_on_time = false;    // a method has run, and may have read `now_ms`
  DurationNs run_ns = 0;           // not part of a worker's reply; see BatchResult::is_timed
  bool relies_on_session = false;  // see raftcs_rely_on_session

  uint64_t bytes() const;
  bool is_duplicate() const { return has_failed && app_code == rsm::kFailedAsDuplicate; }
  bool is_logged() const {
    return (has_failed || !note.empty()) && !awaits_index && !is_duplicate();
  }
  std::string log_text() const;
};

// Valid UTF-8 of bounded size.
std::string message_of(std::string_view text, size_t bytes_max);
CallResult failed_call(std::string_view reason);
// A committed entry that members cannot apply would halt them for good.
bool can_be_applied(const CallResult& result, const Limits& limits);

struct Hello {  // a worker's first message
  uint32_t protocol = kWorkerProtocol;
  std::string error{};  // not empty: it cannot serve
  std::string version{}, definition{};
  uint32_t timeout_ms = 0;

  bool is_supported() const { return protocol == kWorkerProtocol; }
};

Bytes encode(const Batch& batch);
// Of the first calls of a batch. Its `cluster_level` tells what the node can read.
Bytes encode(const std::vector<CallResult>& results, uint32_t cluster_level = 0);
Bytes encode(const Hello& hello);
// Each returns false if the message is malformed.
bool decode(const Bytes& message, Batch* batch);
bool decode(const Bytes& message, std::vector<CallResult>* results);
bool decode(const Bytes& message, Hello* hello);

}  // namespace raftcs::tables
