// session_facts.hpp: monitoring data about sessions and their load.
#pragma once

#include "server/admission/admission.hpp"

namespace raftcs::server {

struct SessionFacts {
  uint64_t sessions = 0;
  uint64_t commands_inflight = 0, commands_budget = 0, queries_inflight = 0, queries_budget = 0;
  Admission::Counts commands{}, queries{}, sessions_opened{};
};

}  // namespace raftcs::server
