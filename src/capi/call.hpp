// call.hpp: where a prepared call of raftcs_call.h is sent: to a cluster or to a harness.
#pragma once

#include <functional>
#include <memory>
#include <string_view>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "raftcs_call.h"
#include "tables/types/description_reader.hpp"

namespace raftcs::capi {

struct Request {
  bool is_query = false;
  std::string_view payload{};
  const raftcs_call_options_t* options = nullptr;
  const char* declaration = nullptr;
};

struct Reply {
  static Reply not_sent(Status why);
  static Reply from_event(const raftcs_event_t& event);

  Status status{};  // OK also for a refusal
  int32_t outcome = RAFTCS_OUTCOME_NONE;
  int32_t app_code = 0;
  bool is_retriable = false;
  uint64_t index = 0;
  Bytes data{};
};

struct Description {
  Reply reply;
  bool is_stale = false;  // what it lacks may exist by now
};

inline Status watch_has_ended() {
  return {RAFTCS_ERR_CANCELLED, "the watch has ended; start another with raftcs_call_watch"};
}

class CallTarget {
 public:
  virtual ~CallTarget() = default;
  // Of the code that answers the target's queries.
  virtual Description describe() {
    return {invoke({.is_query = true, .payload = tables::kDescribeQuery})};
  }
  virtual Reply invoke(const Request& request) = 0;
  virtual Status submit(const Request& request, uint64_t tag, uint64_t* out_op_id) = 0;

  // A target has at most one watch. Its steps return CANCELLED once it has ended.
  virtual Status watch(const Request& request) = 0;
  virtual Reply next(int64_t timeout_ms) = 0;
  virtual Status submit_next(uint64_t tag, int64_t timeout_ms, uint64_t* out_op_id) = 0;
  virtual void unwatch() = 0;  // from any thread
};

// `service` is for messages, and may be null. Returns null only if memory has run out.
raftcs_call_t* prepare_call(
    const char* service, const char* method,
    const std::function<Result<std::unique_ptr<CallTarget>>()>& make_target) noexcept;

}  // namespace raftcs::capi
