// hook_upkeep.cpp: see hook_upkeep.hpp.
#include "tables/rows/hook_upkeep.hpp"

#include <map>
#include <string>

#include "raftcs_tables.h"
#include "tables/rows/tasks.hpp"
#include "tables/types/keys.hpp"

namespace raftcs::tables {
namespace {

constexpr uint64_t kStartAttemptsAwaited = 2;

// The key of the session's failed start hook, without the name of the session's key.
std::string failed_start_prefix(uint64_t session) {
  const Task hook{.kind = store::TaskKind::session_start, .session = session};
  return store::key_in(store::Space::tasks, hook.id());
}

}  // namespace

StartHook start_hook_of(const store::Tree& tables, SessionNum session) {
  const std::string prefix = failed_start_prefix(session.value);
  const std::optional<store::Row> row = tables.first_from(prefix);
  if (!row || !row->key.starts_with(prefix) || is_abandoned(row->value)) return StartHook::settled;
  return scheduled_task_of(*row).attempts < kStartAttemptsAwaited ? StartHook::retrying
                                                                  : StartHook::failing;
}

std::string start_hook_retry_key(const store::Tree& tables, SessionNum session) {
  return due_key_of(tables.first_from(failed_start_prefix(session.value)).value_or(store::Row()));
}

void abandon_start_hook(Overlay* tables, SessionNum session) {
  const std::string prefix = failed_start_prefix(session.value);
  const std::optional<store::Row> row = tables->first(prefix, after_prefix(prefix));
  if (!row || is_abandoned(row->value)) return;
  const Task hook = scheduled_task_of(*row);
  const std::string reason_key = store::key_in(store::Space::failures, hook.id());
  const std::string reason(tables->get(reason_key).value_or(""));
  schedule(tables, hook, RAFTCS_TIMER_AT, kAbandonedDeadlineMs);
  tables->set(reason_key, reason);
}

HookSearch skip_unseen_sessions(const store::Tree& applied, uint64_t kept, uint64_t bytes_max,
                                Overlay* tables) {
  HookSearch found;
  visit_prefix(applied, task_prefix(store::TaskKind::session_end),
               [&](const store::Row&) { return ++found.owed.failing < kept; });
  uint64_t hooks = found.owed.failing;
  std::map<uint64_t, std::string_view> start_keys;
  visit_prefix(applied, store::key_in(store::Space::hooks), [&](const store::Row& row) {
    ++hooks;
    const Task hook = hook_of(row);
    if (hook.kind == store::TaskKind::session_start) {
      start_keys.emplace(hook.session, row.key);
    } else if (const auto start = start_keys.extract(hook.session); !start) {
      ++found.owed.waiting;
    } else if (hooks > kept) {
      take_task(tables, start.mapped());
      take_task(tables, row.key);
      ++found.skipped_sessions;
    }
    return tables->written_bytes() < bytes_max;
  });
  return found;
}

}  // namespace raftcs::tables
