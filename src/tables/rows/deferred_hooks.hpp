// deferred_hooks.hpp: keeps the session hooks that a rollback to code without them would discard.
//
// End hooks are kept only for sessions that began under code with one, and start hooks only for
// open sessions. So their number does not grow while a hook stays removed. Each row replaces a
// larger one, so the quota never refuses it.
#pragma once

#include <functional>

#include "tables/rows/tasks.hpp"

namespace raftcs::tables {

constexpr uint32_t kLevelDeferredStarts = 9;
constexpr std::string_view kResumedHookPrefix("\0\2\0\0\0\0\0\0\0\0", 10);  // log index 0

void defer_start_hook(Overlay* tables, const Task& hook);
void discard_deferred_start(Overlay* tables, uint64_t session);  // it has ended

// For each session hook that a worker takes while its code has no end hook.
void note_hook_without_end(Overlay* tables, const Task& hook);

bool is_deferral_key(std::string_view key);  // of a row that the functions above write

std::vector<Task> deferred_hooks(const store::Tree& applied);
// The sessions from this one on began under code without an end hook, so none is kept for them.
std::optional<uint64_t> first_hookless_session(const store::Tree& applied);

// For code that has the hook: turns some of the kept ones into pending hooks again. Call it until
// it appends nothing.
void resume_deferred_hooks(const store::Tree& applied, uint64_t bytes_max, ByteWriter* writes);
// The same for start hooks. Returns the writes.
Bytes resume_start_hooks(const store::Tree& applied, uint64_t bytes_max,
                         const std::function<bool(SessionNum)>& is_open);

}  // namespace raftcs::tables
