// refusal.hpp: the reasons for which a node refuses a call before it reaches the log or a service.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "raftcs_status.h"
#include "server/admission/admission.hpp"

namespace raftcs::server {

struct NodeState;

enum class Refusal : uint8_t {
  budget_full,
  over_share,
  command_rate,
  query_rate,
  session_window,
  long_wait,
  creating_service,
  starting_service,
  taking_over,
  node_halted,
  catching_up,
  paused,
  unknown_time,
  throttled,
  behind_refused,
  no_space,
  importing,
  backlog_full,
  invalid  // its status and text depend on the request
};

struct RefusalInfo {
  raftcs_status_t status = RAFTCS_OK;
  uint64_t retry_after_ms = 0;  // admission control computes the delay of its own refusals
  std::string_view text;
};
RefusalInfo describe_refusal(Refusal refusal);

Refusal refusal_of_command(Verdict verdict);
Refusal refusal_of_query(Verdict verdict);
Verdict verdict_of(Refusal refusal);  // `accepted` if admission control is not the cause

std::string too_large_text(const NodeState& node, size_t payload_bytes);

}  // namespace raftcs::server
