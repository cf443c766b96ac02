// self_join.hpp: decides the next step of a node that adds itself to its cluster.
//
// Each step follows from the current membership alone, so an interrupted join can be repeated.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.hpp"

namespace raftcs::server {

struct JoinStep {
  enum class Kind : uint8_t { done, wait, change };
  Kind kind = Kind::done;
  std::string text;  // wait: the reason; change: the arguments of the verb member_change
};

// `own_status`: this node's answer to `status`. `members`: the cluster's answer to `members`.
Result<JoinStep> next_join_step(const std::string& own_status, const std::string& members,
                                bool wants_vote);

}  // namespace raftcs::server
