// facts.cpp: the name and severity of each health condition.
#include "server/monitor/facts.hpp"

#include <algorithm>

namespace raftcs::server {

const TroubleKind& kind_of(Trouble trouble) {
  static constexpr TroubleKind kKinds[kTroubles] = {
      {"leaderless", Severity::critical},      {"overload", Severity::warning},
      {"slow_service", Severity::warning},     {"slow_disk", Severity::warning},
      {"other_cluster", Severity::warning},    {"copied", Severity::warning},
      {"standing", Severity::critical},        {"no_newcomers", Severity::warning},
      {"nameless", Severity::warning},         {"bootstrap", Severity::warning},
      {"key_files", Severity::warning},        {"contradicted", Severity::critical},
      {"lost_end", Severity::warning},         {"lost_entries", Severity::critical},
      {"failing_calls", Severity::warning},    {"plugin_file", Severity::warning},
      {"table_service", Severity::warning},    {"table_quota", Severity::warning},
      {"idempotency_keys", Severity::warning}, {"reply_cache", Severity::warning},
      {"low_memory", Severity::warning},       {"slow_readers", Severity::warning},
      {"slow_snapshot", Severity::warning},    {"upgrade_pending", Severity::warning},
      {"changed_code", Severity::warning},     {"service", Severity::critical},
      {"no_snapshot", Severity::warning},      {"no_space", Severity::critical},
      {"old_members", Severity::critical},     {"damaged", Severity::warning},
      {"quarantined", Severity::critical},     {"diverged", Severity::critical},
      {"stalled", Severity::critical},         {"halted", Severity::critical},
      {"failed", Severity::critical},          {"copy", Severity::critical},
      {"second_cluster", Severity::critical},
  };
  return kKinds[static_cast<size_t>(trouble)];
}

std::string public_text(const NodeState& node, Trouble trouble) {
  constexpr Trouble kWithoutPluginText[] = {
      Trouble::leaderless,     Trouble::slow_disk,     Trouble::other_cluster,
      Trouble::standing,       Trouble::no_newcomers,  Trouble::nameless,
      Trouble::contradicted,   Trouble::lost_end,      Trouble::no_space,
      Trouble::diverged,       Trouble::table_quota,   Trouble::idempotency_keys,
      Trouble::failing_calls,  Trouble::low_memory,    Trouble::overload,
      Trouble::reply_cache,    Trouble::slow_snapshot, Trouble::bootstrap,
      Trouble::old_members,    Trouble::lost_entries,  Trouble::copy,
      Trouble::second_cluster, Trouble::copied};
  if (std::ranges::count(kWithoutPluginText, trouble) > 0) return node.why(trouble).text();
  const std::string what = trouble == Trouble::service
                               ? "a service is unhealthy on this node"
                               : std::string("this node is unhealthy: ") + kind_of(trouble).name;
  return what + "; run 'raftcs status' for the cause";
}

std::string public_text(const ServiceFacts& service) {
  return "service '" + service.name +
         "' is unhealthy on this node: " + text_of(service.fault->code) +
         "; run 'raftcs status' for the cause";
}

std::map<std::string, FilesFacts> Facts::service_files() const {
  std::map<std::string, FilesFacts> all;
  for (const ServiceFacts& service : services)
    if (service.files.is_any()) all[service.name] = service.files;
  return all;
}

Severity severity_of(const NodeState& node) {
  Severity worst = Severity::good;
  for (size_t i = 0; i < kTroubles; ++i)
    if (const auto trouble = static_cast<Trouble>(i); node.has(trouble))
      worst = std::max(worst, kind_of(trouble).severity);
  return worst;
}

}  // namespace raftcs::server
