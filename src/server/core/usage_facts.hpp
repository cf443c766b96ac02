// usage_facts.hpp: monitoring data about the methods and tables of a service.
#pragma once

#include <array>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "base/strong_id.hpp"
#include "server/core/histogram.hpp"
#include "tables/scheduler/run_counts.hpp"

namespace raftcs::server {

enum class CallOutcome : uint8_t { ok, refused, failed };
constexpr std::array kCallOutcomeNames{"ok", "refused", "failed"};
inline const char* text_of(CallOutcome outcome) {
  return kCallOutcomeNames[static_cast<size_t>(outcome)];
}

struct CallCounts {
  std::array<uint64_t, kCallOutcomeNames.size()> outcomes{};
  Histogram latency{};
};

inline std::string method_label(const std::string& name) { return name.empty() ? "(other)" : name; }

struct MethodFacts {
  std::string name;  // empty: all calls that have no row of their own
  bool is_query = false;
  CallCounts calls{};

  std::string label() const { return method_label(name); }
  const char* kind() const { return is_query ? "query" : "command"; }
};

struct RunFacts {  // of a method of a table service
  tables::RunKind kind = tables::RunKind::command;
  std::string name{};  // empty: all runs that have no row of their own
  tables::RunCounts total{}, recent{};
  double share = 0;  // of the recent time of one worker

  std::string label() const { return method_label(name); }
  bool is_recent() const { return recent.calls + recent.shed > 0; }
};
nlohmann::json recent_runs_json(const RunFacts& runs);

struct CodeFacts {
  uint64_t deployment = 0;          // the number of the active one; 0: none is recorded
  std::string active{}, running{};  // digests
  const char* state = "";           // of this member's file
  bool is_protected = false;
  bool survives_restart = true;
};

struct TimerFacts {
  uint64_t count = 0;
  int64_t lateness_ms = 0;  // of the most overdue one
  bool are_paused = false;
  uint64_t refusals = 0;  // also of session hooks, while this member has led
};

struct TableFacts {
  std::string name;
  uint64_t rows = 0, bytes = 0;
};

struct IndexFacts {
  std::string name;
  const char* state = "";
  const char* declared_by = "";
  uint64_t rows_done = 0, rows = 0;
};

struct WatchFacts {
  uint64_t watchers = 0, calls = 0, ranges = 0, bytes = 0;
  uint64_t runs = 0, widened_runs = 0;
};

struct QuotaFacts {  // of all tables together
  uint64_t used_bytes = 0;
  std::optional<uint64_t> quota_bytes{};      // nullopt: there is none
  std::optional<uint64_t> automatic_bytes{};  // nullopt: no member's limit is known
  NodeId smallest_member{};
  bool is_enforced = false;
};

}  // namespace raftcs::server
