// tasks.cpp: see tasks.hpp.
#include "tables/rows/tasks.hpp"

#include <algorithm>
#include <bit>

#include "base/mutant.hpp"
#include "base/single_line.hpp"
#include "raftcs_tables.h"

namespace raftcs::tables {
namespace {

using store::Space;

constexpr size_t kPlaceBytes = 9;  // a clock and a deadline
constexpr int64_t kRetryFirstMs = 1000, kRetryMaxMs = 60'000;

std::string count_key(Space space) { return store::key_in(Space::counts, store::key_in(space)); }

Task task_of(std::string_view id) {
  Task task{static_cast<store::TaskKind>(id[0])};
  const size_t session_bytes = task.kind == store::TaskKind::timer ? 0 : 8;
  task.session = store::number_in(id.substr(1, session_bytes));
  task.name = id.substr(1 + session_bytes);
  return task;
}

std::string prefix_of(Space space, store::TaskKind kind) {
  return store::key_in(space) + static_cast<char>(kind);
}

bool has_prefix(const store::Tree& tables, const std::string& prefix) {
  const std::optional<store::Row> row = tables.first_from(prefix);
  return row && row->key.starts_with(prefix);
}

template <class Wanted>
void collect_keys(const store::Tree& tables, std::string from, size_t count_max,
                  const Wanted& is_wanted, std::vector<std::string>* keys) {
  for (size_t n = 0; n < count_max; ++n) {
    const std::optional<store::Row> row = tables.first_from(from);
    if (!row || !is_wanted(row->key)) return;
    from = keys->emplace_back(row->key) + '\0';
  }
}

}  // namespace

std::string task_prefix(store::TaskKind kind) { return prefix_of(Space::tasks, kind); }

std::string due_prefix(int32_t clock) {
  return store::key_in(Space::due) + static_cast<char>(clock);
}

int64_t deadline_in(std::string_view due_key) {
  return static_cast<int64_t>(store::number_in(due_key.substr(store::kSpaceBytes + 1, 8)));
}

Timer timer_of(const store::Row& row) {
  return {.name = scheduled_task_of(row).name,
          .clock = row.value[0] % kWaitsForCode,
          .deadline_ms = static_cast<int64_t>(store::number_in(row.value.substr(1, 8))),
          .waits_for_code = row.value[0] >= kWaitsForCode};
}

std::string Task::id() const {
  std::string bytes(1, static_cast<char>(kind));
  if (kind != store::TaskKind::timer) store::append_number(&bytes, session);
  return bytes + name;
}

std::string Task::label() const {
  if (kind == store::TaskKind::timer) return "timer '" + single_line(name) + "'";
  return std::string(kind == store::TaskKind::session_start ? "the start" : "the end") +
         " hook of session " + std::to_string(session);
}

Task hook_of(const store::Row& row) {
  return {.kind = static_cast<store::TaskKind>(row.key.back()),
          .name = std::string(row.value),
          .session = store::number_in(row.key.substr(store::kSpaceBytes + 8, 8))};
}

Task scheduled_task_of(const store::Row& row) {
  Task task = task_of(row.key.substr(store::kSpaceBytes));
  task.attempts = store::number_in(row.value.substr(kPlaceBytes));
  return task;
}

std::string due_key_of(const store::Row& row) {
  return store::key_in(Space::due, row.value.substr(0, kPlaceBytes))
      .append(row.key.substr(store::kSpaceBytes));
}

store::TaskKind kind_of_task(std::string_view key) {
  const bool is_first_attempt = key.starts_with(store::key_in(Space::hooks));
  return static_cast<store::TaskKind>(is_first_attempt ? key.back()
                                                       : key[store::kSpaceBytes + kPlaceBytes]);
}

uint64_t session_of_hook(std::string_view key) {
  if (key.starts_with(store::key_in(Space::hooks))) return hook_of({key, {}}).session;
  return task_of(key.substr(store::kSpaceBytes + kPlaceBytes)).session;
}

bool is_abandoned(std::string_view place) {
  return !place.empty() && store::number_in(place.substr(1, 8)) == kAbandonedDeadlineMs;
}

uint64_t count_rows(const Overlay& tables, Space space) {
  return store::number_in(tables.get(count_key(space)).value_or(""));
}

void add_to_count(Overlay* tables, Space space, int change) {
  const std::string key = count_key(space);
  const Overlay::Value before = tables->get(key);
  const uint64_t rows = store::number_in(before.value_or("")) + static_cast<uint64_t>(change);
  std::string count;
  store::append_number(&count, rows, (static_cast<size_t>(std::bit_width(rows)) + 7) / 8);
  tables->replace(key, before, count);
}

void schedule(Overlay* tables, const Task& task, int32_t clock, int64_t deadline_ms) {
  unschedule(tables, task);
  std::string place(1, static_cast<char>(clock));
  store::append_number(&place, static_cast<uint64_t>(std::max<int64_t>(deadline_ms, 0)));
  tables->set(store::key_in(Space::due, place + task.id()), task.call);
  if (task.attempts != 0) store::append_number(&place, task.attempts);
  tables->set(store::key_in(Space::tasks, task.id()), place);
  add_to_count(tables, Space::tasks, 1);
}

bool unschedule(Overlay* tables, const Task& task) {
  const std::string key = store::key_in(Space::tasks, task.id());
  const std::string place(tables->get(key).value_or(""));
  if (place.empty()) return false;
  tables->set(store::key_in(Space::due, place.substr(0, kPlaceBytes) + task.id()), std::nullopt);
  tables->set(key, std::nullopt);
  if (place.size() > kPlaceBytes)
    tables->set(store::key_in(Space::failures, task.id()), std::nullopt);
  add_to_count(tables, Space::tasks, -1);
  return true;
}

std::optional<Task> take_task(Overlay* tables, std::string_view key) {
  const Overlay::Value value = tables->get(key);
  if (!value) return std::nullopt;
  if (key.starts_with(store::key_in(Space::hooks))) {
    Task task = hook_of({key, *value});
    tables->set(key, std::nullopt);
    // A start hook that is still failing must not run after the end hook has cleaned up.
    if (task.kind == store::TaskKind::session_end)
      unschedule(tables, {store::TaskKind::session_start, task.name, task.session});
    return task;
  }
  Task task = task_of(key.substr(store::kSpaceBytes + kPlaceBytes));
  task.call = *value;
  const Overlay::Value place = tables->get(store::key_in(Space::tasks, task.id()));
  if (place) task.attempts = store::number_in(place->substr(kPlaceBytes));
  unschedule(tables, task);
  return task;
}

void schedule_retry(Overlay* tables, Task task, const std::string& reason, int64_t cluster_ms) {
  const int64_t wait_ms = kRetryFirstMs << std::min<uint64_t>(task.attempts++, 10);
  schedule(tables, task, RAFTCS_TIMER_AFTER, cluster_ms + std::min(wait_ms, kRetryMaxMs));
  tables->set(store::key_in(Space::failures, task.id()), reason);
}

TaskSummary::TaskSummary(const store::Tree& tables)
    : has_hooks_(!hooks_after(tables, {}, 1).empty()),
      has_failed_starts_(
          has_prefix(tables, prefix_of(Space::tasks, store::TaskKind::session_start))),
      cluster_deadline_ms_(next_deadline_ms(tables, RAFTCS_TIMER_AFTER)),
      wall_deadline_ms_(next_deadline_ms(tables, RAFTCS_TIMER_AT)) {}

std::optional<int64_t> TaskSummary::next_due_in_ms(Clocks now) const {
  std::optional<int64_t> in_ms;
  if (cluster_deadline_ms_) in_ms = *cluster_deadline_ms_ - now.cluster_ms;
  if (wall_deadline_ms_)
    in_ms = std::min(in_ms.value_or(INT64_MAX), *wall_deadline_ms_ - now.wall_ms);
  return in_ms;
}

std::vector<std::string> hooks_after(const store::Tree& tables, const std::string& key,
                                     size_t count_max) {
  const std::string space = store::key_in(Space::hooks);
  std::vector<std::string> keys;
  collect_keys(
      tables, key.empty() ? space : key + '\0', count_max,
      [&](std::string_view each) { return each.starts_with(space); }, &keys);
  return keys;
}

std::vector<std::string> due_tasks(const store::Tree& tables, Clocks now, size_t count_max) {
  std::vector<std::string> keys;
  for (const int32_t clock : {RAFTCS_TIMER_AFTER, RAFTCS_TIMER_AT}) {
    const std::string prefix = due_prefix(clock);
    const int64_t now_ms = now.of(clock);
    const auto is_due = [&](std::string_view key) {
      return key.starts_with(prefix) && (deadline_in(key) <= now_ms || RCS_MUTANT("T5"));
    };
    collect_keys(tables, prefix, count_max, is_due, &keys);
  }
  return keys;
}

std::optional<int64_t> next_deadline_ms(const store::Tree& tables, int32_t clock) {
  const std::string prefix = due_prefix(clock);
  const std::optional<store::Row> row = tables.first_from(prefix);
  if (!row || !row->key.starts_with(prefix)) return std::nullopt;
  return deadline_in(row->key);
}

std::string first_failure(const store::Tree& tables) {
  const std::string space = store::key_in(Space::failures);
  std::optional<store::Row> row = tables.first_from(space);
  if (!row || !row->key.starts_with(space)) return {};
  // An abandoned start hook stays as long as its session, and must not hide the other kinds.
  const auto other = tables.first_from(prefix_of(Space::failures, store::TaskKind::session_end));
  if (other && other->key.starts_with(space)) row = other;
  const Task task = task_of(row->key.substr(space.size()));
  const std::string reason = row->value.empty() ? "see the leader's log" : std::string(row->value);
  if (is_abandoned(tables.get(store::key_in(Space::tasks, task.id())).value_or("")))
    return task.label() + " has failed, so its client works without it until it opens a new " +
           "session: " + reason;
  return task.label() + " has failed and will be retried: " + reason;
}

}  // namespace raftcs::tables
