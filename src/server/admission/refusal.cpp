// refusal.cpp: see refusal.hpp.
#include "server/admission/refusal.hpp"

#include <utility>

#include "server/core/node_state.hpp"
#include "tables/admin/service_import.hpp"

namespace raftcs::server {
namespace {

constexpr std::pair<Verdict, Refusal> kAdmissionRefusals[] = {
    {Verdict::full, Refusal::budget_full},
    {Verdict::share, Refusal::over_share},
    {Verdict::rate, Refusal::command_rate},
    {Verdict::window, Refusal::session_window},
    {Verdict::delay, Refusal::long_wait}};

}  // namespace

RefusalInfo describe_refusal(Refusal refusal) {
  const auto busy = [](std::string_view text) {
    return RefusalInfo{RAFTCS_ERR_BUSY, kRetrySoonMs, text};
  };
  switch (refusal) {
    case Refusal::budget_full:
      return busy("the cluster is overloaded: the limit of requests in flight is reached");
    case Refusal::over_share:
      return busy("the cluster is overloaded and the session has its share of requests in flight");
    case Refusal::command_rate:
      return busy("the session sends more than limits.commands_per_second");
    case Refusal::query_rate:
      return busy("the session sends more than limits.queries_per_second");
    case Refusal::session_window:
      return busy("the session has limits.requests_per_session requests in flight");
    case Refusal::long_wait:
      return busy("the service is overloaded: the call would wait too long for earlier ones");
    case Refusal::creating_service:
      return busy("a new cluster is creating the service");
    case Refusal::starting_service:
      return busy("the service is starting");
    case Refusal::taking_over:
      return busy("another process is taking over the session");
    case Refusal::node_halted:
      return busy("the leader has halted; see 'raftcs status'");
    case Refusal::catching_up:
      return busy("a service that the session uses is catching up with earlier commands");
    case Refusal::paused:
      return busy("commands are paused while a member writes its checkpoints");
    case Refusal::unknown_time:
      return busy("the new leader is comparing its time of day with that of the other members");
    case Refusal::throttled:
      return busy("the leader slows down commands until a lagging member has applied them");
    case Refusal::behind_refused:
      return busy("an earlier command of the session was refused, and this one must not pass it");
    case Refusal::no_space:
      return {RAFTCS_ERR_NO_SPACE, 0,
              "the disks of the cluster are nearly full: commands are refused until there is "
              "space, queries are answered. Free some where 'health' of 'raftcs status' says so"};
    case Refusal::importing:
      return {RAFTCS_ERR_NOT_FOUND, 0, tables::kImportingText};
    case Refusal::backlog_full:
      return {RAFTCS_ERR_PLUGIN_FAILED, 0,
              "the command is not applied: the service's checkpoints keep failing and its backlog "
              "is full. Run 'raftcs status' for the cause"};
    case Refusal::invalid:
      break;
  }
  return {RAFTCS_ERR_INVALID_ARGUMENT, 0, "the request is invalid"};
}

Refusal refusal_of_command(Verdict verdict) {
  for (const auto& [each, refusal] : kAdmissionRefusals)
    if (each == verdict) return refusal;
  return Refusal::invalid;
}

Refusal refusal_of_query(Verdict verdict) {
  return verdict == Verdict::rate ? Refusal::query_rate : refusal_of_command(verdict);
}

Verdict verdict_of(Refusal refusal) {
  for (const auto& [verdict, each] : kAdmissionRefusals)
    if (each == refusal) return verdict;
  return Verdict::accepted;
}

std::string too_large_text(const NodeState& node, size_t payload_bytes) {
  return "the payload has " + std::to_string(payload_bytes) +
         " bytes, and limits.payload_bytes of the servers is " +
         std::to_string(node.options.payload_bytes_max);
}

}  // namespace raftcs::server
