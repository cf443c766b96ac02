// tasks.hpp: timers and session hooks, which are rows of a service's store
// (table_store/layout.hpp).
//
// The transaction that runs a task deletes its rows. If it fails, it makes the task due again
// later instead.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "table_store/layout.hpp"
#include "tables/rows/overlay.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {

struct Task {
  store::TaskKind kind = store::TaskKind::timer;
  std::string name{};    // of a timer, or of the key that opened the session
  uint64_t session = 0;  // of a hook
  uint64_t attempts = 0;
  std::string call{};  // of a timer that runs a method; see scheduled_calls.hpp

  std::string id() const;
  std::string label() const;  // for messages
};

struct Timer {
  std::string name{};
  int32_t clock = 0;
  int64_t deadline_ms = 0;
  bool waits_for_code = false;
};

// Added to the clock of a timer whose call the code cannot take, so that it is never due.
constexpr int32_t kWaitsForCode = 2;
constexpr std::string_view kPeriodicPrefix = "$every:";  // a periodic task's name follows

// In order, until `visit` returns false.
template <class Visit>
void visit_prefix(const store::Tree& tables, std::string_view prefix, const Visit& visit) {
  tables.for_each_from(
      prefix, [&](const store::Row& row) { return row.key.starts_with(prefix) && visit(row); });
}

std::string task_prefix(store::TaskKind kind);  // in the space `tasks`
std::string due_prefix(int32_t clock);
int64_t deadline_in(std::string_view due_key);
Timer timer_of(const store::Row& row);               // of the space `tasks`
Task hook_of(const store::Row& row);                 // of the space `hooks`
Task scheduled_task_of(const store::Row& row);       // of the space `tasks`
std::string due_key_of(const store::Row& row);       // of the space `tasks`
store::TaskKind kind_of_task(std::string_view key);  // in `hooks` or `due`
uint64_t session_of_hook(std::string_view key);      // in `hooks` or `due`

// The deadline of a start hook that will not be retried. It is later than that of any timer.
constexpr int64_t kAbandonedDeadlineMs = 9'100'000'000'000;
bool is_abandoned(std::string_view place);  // a value of the space `tasks`

// The rows of a space. Its count is a row too.
uint64_t count_rows(const Overlay& tables, store::Space space);
void add_to_count(Overlay* tables, store::Space space, int change);

// For the worker.
void schedule(Overlay* tables, const Task& task, int32_t clock, int64_t deadline_ms);
bool unschedule(Overlay* tables, const Task& task);  // false: it was not scheduled
// Deletes the task with this key in `hooks` or `due`. Nothing: an earlier transaction did.
std::optional<Task> take_task(Overlay* tables, std::string_view key);
void schedule_retry(Overlay* tables, Task task, const std::string& reason, int64_t cluster_ms);

// For the node.
// Tells whether a version of the tables has any task to run, without searching them again.
class TaskSummary {
 public:
  explicit TaskSummary(const store::Tree& tables);
  bool has_hooks() const { return has_hooks_; }
  bool has_failed_starts() const { return has_failed_starts_; }
  std::optional<int64_t> next_due_in_ms(Clocks now) const;  // 0 or less: a task is due

 private:
  bool has_hooks_, has_failed_starts_;
  std::optional<int64_t> cluster_deadline_ms_, wall_deadline_ms_;
};

std::vector<std::string> hooks_after(const store::Tree& tables, const std::string& key,
                                     size_t count_max);
std::vector<std::string> due_tasks(const store::Tree& tables, Clocks now, size_t count_max);
std::optional<int64_t> next_deadline_ms(const store::Tree& tables, int32_t clock);
std::string first_failure(const store::Tree& tables);  // empty: no task is failing

}  // namespace raftcs::tables
