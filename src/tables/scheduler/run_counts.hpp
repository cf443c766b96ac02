// run_counts.hpp: what is counted about the runs of a table service's methods.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::tables {

enum class RunKind : uint8_t { command, query, live_query, task, hook };
constexpr std::array kRunKindNames{"command", "query", "live_query", "task", "hook"};
inline const char* text_of(RunKind kind) { return kRunKindNames[static_cast<size_t>(kind)]; }

// Commands, tasks and hooks share one worker. Both kinds of query share the others.
enum class WorkerRole : uint8_t { commands, queries };
constexpr WorkerRole role_of(RunKind kind) {
  return kind == RunKind::query || kind == RunKind::live_query ? WorkerRole::queries
                                                               : WorkerRole::commands;
}
inline const char* text_of(WorkerRole role) {
  return role == WorkerRole::commands ? "commands" : "queries";
}

struct RunCounts {
  uint64_t calls = 0;   // a call that runs again counts again
  uint64_t failed = 0;  // of those
  uint64_t shed = 0;    // these have not run
  DurationNs run_ns = 0;
  double wait_ns = 0;  // many calls wait at once, so an integer could overflow

  RunCounts operator-(const RunCounts& earlier) const {
    return {.calls = calls - earlier.calls,
            .failed = failed - earlier.failed,
            .shed = shed - earlier.shed,
            .run_ns = run_ns - earlier.run_ns,
            .wait_ns = wait_ns - earlier.wait_ns};
  }
};

}  // namespace raftcs::tables
