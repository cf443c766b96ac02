// hook_upkeep.hpp: gives up the session hooks that must not run any more, or cannot be kept.
//
// The node makes these writes itself, so they need no code and suit workers of any release.
#pragma once

#include <cstdint>
#include <string>

#include "base/strong_id.hpp"
#include "tables/overlay.hpp"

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

// Members record a hook for every session, whether or not it can run. This keeps the oldest `kept`
// hooks, and deletes those of later sessions that have ended, until the writes reach `bytes_max`.
// Returns the number of those sessions. Requires: `tables` has the same hooks as `applied`.
uint64_t discard_excess_hooks(const store::Tree& applied, uint64_t kept, uint64_t bytes_max,
                              Overlay* tables);

}  // namespace raftcs::tables
