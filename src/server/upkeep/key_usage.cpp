// key_usage.cpp: see key_usage.hpp.
#include "server/upkeep/key_usage.hpp"

namespace raftcs::server {

void check_key_usage(NodeState& node) {
  constexpr uint64_t kHysteresisPercent = 3;
  const bool had_warning = node.has(Trouble::idempotency_keys);
  const uint64_t percent = node.names.used_percent + (had_warning ? kHysteresisPercent : 0);
  if ((percent >= rsm::kKeysScarcePercent) == had_warning) return;
  Status warning;
  if (!had_warning) {
    warning = {
        RAFTCS_ERR_RESOURCE_LIMIT,
        "idempotency keys have reached " + std::to_string(rsm::kKeysScarcePercent) +
            "% of their limit. At 100%, commands with a new key are refused. Lower "
            "limits.name_keep_ms on every member; that frees room once the new time has passed"};
    node.log_line(RAFTCS_LOG_WARNING, warning.text());
  }
  node.set(Trouble::idempotency_keys, warning);
  node.update_health();
}

}  // namespace raftcs::server
