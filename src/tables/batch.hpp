// batch.hpp: the calls that a node gives to a worker, their results, and the encoding of both.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/time.hpp"
#include "rsm/ops.hpp"
#include "store/memory.hpp"
#include "tables/tasks.hpp"

namespace raftcs::tables {

// A worker may have loaded another libraftcs than its node. Raise this with any change of these
// messages or of store/page.hpp.
constexpr uint32_t kWorkerProtocol = 1;
// A worker starts no further call of a batch after this time.
constexpr DurationNs kBatchSliceNs = 20 * kNsPerMs;
// Small batches let the log work on one while the worker runs the next.
constexpr size_t kBatchCallsMax = 256, kBatchBytesMax = 1 << 20;
constexpr uint64_t kPushHeadBytes = 16;  // what a push counts for, besides its payload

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
};

struct Limits {
  uint64_t transaction_bytes = 16 << 20;  // writes, pushes and the reply
  uint64_t row_bytes = 8 << 20;
  uint64_t timers = 10'000'000;
};

struct Batch {
  store::Offset root = 0;  // of the applied tables
  uint64_t segments = 0, head = 0;
  // That of the first call's transaction. If it follows `head`, no transaction is in flight.
  uint64_t first_number = 0;
  Clocks now{};
  Limits limits{};
  std::vector<SessionNum> full_sessions{};  // pushes to these are refused
  std::vector<Call> calls{};
};

struct CallResult {
  bool has_failed = false;  // then `reply` is the reason
  int32_t app_code = 0;
  Bytes reply{}, writes{};
  std::vector<rsm::Answers::Push> pushes{};
  bool is_wrong_thread = false;  // it failed for that reason; not part of a worker's reply

  uint64_t bytes() const;
};

struct Hello {  // a worker's first message
  uint32_t protocol = kWorkerProtocol;
  std::string error{};  // not empty: it cannot serve
  std::string version{}, definition{};
  uint32_t timeout_ms = 0;
};

Bytes encode(const Batch& batch);
Bytes encode(const std::vector<CallResult>& results);  // of the first calls of a batch
Bytes encode(const Hello& hello);
// Each returns false if the message is malformed.
bool decode(const Bytes& message, Batch* batch);
bool decode(const Bytes& message, std::vector<CallResult>* results);
bool decode(const Bytes& message, Hello* hello);

}  // namespace raftcs::tables
