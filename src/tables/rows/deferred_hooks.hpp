// deferred_hooks.hpp: keeps the end hooks that a rollback to code without one would discard.
//
// Only sessions that began under code with the hook are kept, so their number does not grow while
// the hook stays removed. Each row replaces a larger one, so the quota never refuses it.
#pragma once

#include "tables/rows/tasks.hpp"

namespace raftcs::tables {

// For each session hook that a worker takes while its code has no end hook.
void note_hook_without_end(Overlay* tables, const Task& hook);

bool is_deferral_key(std::string_view key);  // of a row that the function above writes

std::vector<Task> deferred_hooks(const store::Tree& applied);
// The sessions from this one on began under code without an end hook, so none is kept for them.
std::optional<uint64_t> first_hookless_session(const store::Tree& applied);

// For code that has the hook: turns some of the kept ones into pending hooks again. Call it until
// it appends nothing.
void resume_deferred_hooks(const store::Tree& applied, uint64_t bytes_max, ByteWriter* writes);

}  // namespace raftcs::tables
