// service_facts.hpp: what status, the service list, metrics and the status page show of a service.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "server/core/service_health.hpp"
#include "server/core/usage_facts.hpp"
#include "server/decoupled/files_facts.hpp"

namespace raftcs::server {

struct ServiceFacts {
  std::string name, type;
  ReplicaPhase phase = ReplicaPhase::running;  // of an inline service: that of the apply thread
  std::optional<ServiceFault> fault{};
  uint64_t lag_entries = 0;
  std::optional<uint64_t> size_bytes{};    // checkpoint, backlog and state files; unknown if inline
  std::optional<uint64_t> memory_bytes{};  // that the store of a table service really takes
  std::optional<CodeFacts> code{};         // of a table service
  std::optional<TimerFacts> timers{};      // of a table service
  FilesFacts files{};
  DurationNs busy_ns = 0;

  // Only for the metrics and the status page.
  ServiceNum num{};
  std::vector<MethodFacts> methods{};
  std::vector<RunFacts> runs{};
  std::optional<uint64_t> worker_memory_bytes{};  // of a table service
  std::vector<TableFacts> tables{};
  std::vector<IndexFacts> indexes{};
  std::optional<WatchFacts> watches{};  // of a table service
};

nlohmann::json service_json(const ServiceFacts& service);

}  // namespace raftcs::server
