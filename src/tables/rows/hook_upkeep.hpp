// hook_upkeep.hpp: gives up the session hooks that must not run any more, or cannot be kept.
//
// The node makes these writes itself, so they need no code and suit workers of any release.
#pragma once

#include <cstdint>
#include <string>

#include "base/strong_id.hpp"
#include "tables/rows/overlay.hpp"

namespace raftcs::tables {

// The state of a session's start hook once its first attempt is applied.
enum class StartHook : uint8_t {
  settled,   // it has taken effect or was abandoned, so commands may run
  retrying,  // it has failed once, and commands wait for the second attempt
  failing    // it must be abandoned before a command runs, or a retry could overwrite that
};
StartHook start_hook_of(const store::Tree& tables, SessionNum session);
// The key by which a worker runs the next attempt. Requires: the hook is not settled.
std::string start_hook_retry_key(const store::Tree& tables, SessionNum session);

// Ends the retries of a failed start hook. Its reason stays in health until the session ends.
void abandon_start_hook(Overlay* tables, SessionNum session);

// The end hooks that must run, because the service has seen their sessions start.
struct OwedHooks {
  uint64_t failing = 0;
  uint64_t waiting = 0;
};
struct HookSearch {
  OwedHooks owed{};
  uint64_t skipped_sessions = 0;
};

// Members record hooks for every session, whether or not they can run. After the oldest `kept`
// hooks, this deletes both hooks of each session that ended before its start hook ran, and so
// before any of its commands did. The search stops when the writes reach `bytes_max`.
// Requires: `tables` has the same hooks as `applied`.
HookSearch skip_unseen_sessions(const store::Tree& applied, uint64_t kept, uint64_t bytes_max,
                                Overlay* tables);

}  // namespace raftcs::tables
