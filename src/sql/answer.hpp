// answer.hpp: the outcome of a request to the service, and its error details.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.hpp"
#include "raftcs.h"

namespace raftcs::sql {

// What the statements of a message have done to SQLite's per-connection counters.
struct Counts {
  int64_t changes = 0;             // including the rows of triggers and foreign key actions
  std::optional<int64_t> last_id;  // nullopt: unchanged
  uint64_t results_with_id = 0;    // in so many final results, a last_id of 0 means the row 0
  int64_t uncommitted = 0;         // if the commit of a `run` failed: its last statement's changes
};

struct Answer {
  raftcs_status_t status = RAFTCS_OK;
  int32_t outcome = RAFTCS_OUTCOME_NONE;
  int32_t app_code = 0;
  Bytes data;
  std::string text;
  std::optional<Counts> counts{};  // from behaviour version 12 on, if the message asked for them
  std::optional<Bytes> unsplit{};  // the reply as it arrived, if split_counts() has changed `data`
};
// Moves the counts, if the reply has any, from `data` to `counts`.
Answer split_counts(Answer answer);

// app_codes of the service
enum Reply : int32_t {
  kDone = 0,
  kRefused = 1,
  kConflict = 2,
  kChanged = 3,
  kMalformed = 4,
  kTooLarge = 5,
  kTooMuchWork = 6,
  kForgotten = 7,
  kLost = 8,
};

struct Refusal {
  int32_t code = 0;  // RAFTCS_SQL_*, an extended code of SQLite, or a raftcs_status_t
  std::string text;
  uint32_t statement = 0;  // the index among the statements that were sent
  bool is_readable = true;
};
Refusal unreadable_answer();
// Returns why the request failed, or nullopt if it succeeded.
std::optional<Refusal> refusal_of(const Answer& answer);

}  // namespace raftcs::sql
