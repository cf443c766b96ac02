// task_feed.cpp: see task_feed.hpp.
#include "tables/scheduler/task_feed.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"
#include "tables/rows/deferred_hooks.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kHooksAtOnce = 4096;
constexpr size_t kAwaitedAtOnce = 4;  // these still run if their sessions end

bool has_tasks(const store::Version& tables) {
  return tables.space_bytes(store::Space::hooks) + tables.space_bytes(store::Space::tasks) != 0;
}

}  // namespace

TaskFeed::TaskFeed(const Pinned& tables)
    : tables_(tables),
      has_tasks_(has_tasks(*tables)),
      summary_(tables->tree()),
      searched_to_(store::key_in(store::Space::hooks)) {
  find_starts();
}

void TaskFeed::set_tables(const Pinned& tables) {
  tables_ = tables;
  // Most services have no tasks, and this runs for each commit.
  if (!std::exchange(has_tasks_, has_tasks(*tables)) && !has_tasks_) return;
  summary_ = TaskSummary(tables_->tree());
  find_starts();
}

// Session numbers rise with the log, so a new start hook comes after all rows that were searched.
void TaskFeed::find_starts() {
  if (!summary_.has_hooks()) return start_keys_.clear();
  const std::string space = store::key_in(store::Space::hooks);
  std::string_view last;
  tables_->tree().for_each_from(searched_to_, [&](const store::Row& row) {
    if (!row.key.starts_with(space)) return false;
    if (const Task hook = hook_of(row); hook.kind == store::TaskKind::session_start)
      start_keys_[SessionNum(hook.session)] = row.key;
    else
      start_keys_.erase(SessionNum(hook.session));
    last = row.key;
    return true;
  });
  if (!last.empty()) searched_to_ = std::string(last) + '\0';
}

void TaskFeed::find_resumed_starts() {
  if (!summary_.has_hooks()) return;
  visit_prefix(tables_->tree(), kResumedHookPrefix, [this](const store::Row& row) {
    if (const Task hook = hook_of(row); hook.kind == store::TaskKind::session_start)
      start_keys_[SessionNum(hook.session)] = row.key;
    return true;
  });
}

bool TaskFeed::is_starting(SessionNum session) const {
  const auto key = start_keys_.find(session);
  return key != start_keys_.end() && tables_->tree().get(key->second).has_value();
}

std::optional<int64_t> TaskFeed::next_timer_in_ms(Clocks now) const {
  return groups_.is_split() ? groups_.next_in_ms(tables_->tree(), now) : next_retry_in_ms(now);
}

std::optional<int64_t> TaskFeed::next_retry_in_ms(Clocks now) const {
  const std::optional<int64_t> in_ms = summary_.next_due_in_ms(now);
  return in_ms && groups_.handed_out(kSharedTimers) == 0 ? in_ms : std::nullopt;
}

std::vector<DueTimer> TaskFeed::take_timers(Clocks now) {
  if (!groups_.is_split() && summary_.next_due_in_ms(now).value_or(1) > 0) return {};
  return groups_.take(tables_->tree(), now);
}

// By deadline, the hooks could be behind millions of overdue timers. By name they come first.
std::vector<std::string> TaskFeed::take_retries(Clocks now) {
  if (next_retry_in_ms(now).value_or(1) > 0) return {};
  const std::string from =
      std::max(std::exchange(retries_from_, {}), store::key_in(store::Space::tasks));
  const std::string end = task_prefix(store::TaskKind::timer);
  std::vector<std::string> keys;
  size_t visited = 0;
  tables_->tree().for_each_from(from, [&](const store::Row& row) {
    if (row.key >= end) return false;
    if (visited++ == kTimersAtOnce)
      retries_from_ = row.key;
    else if (const Timer retry = timer_of(row); retry.deadline_ms <= now.of(retry.clock))
      keys.push_back(due_key_of(row));
    return retries_from_.empty();
  });
  groups_.hand_out(kSharedTimers, keys.size());
  return keys;
}

std::vector<std::string> TaskFeed::take_hooks() {
  if (!summary_.has_hooks()) return {};
  std::vector<std::string> keys = hooks_after(tables_->tree(), last_hook_, kHooksAtOnce - hooks_);
  hooks_ += keys.size();
  if (!keys.empty()) last_hook_ = keys.back();
  return keys;
}

// Behind few hooks, a first attempt keeps its place and saves the second transaction.
void TaskFeed::await_start(SessionNum session) {
  if (hooks_ > kAwaitedAtOnce || !is_starting(session)) awaited_.insert(session);
}

std::vector<std::string> TaskFeed::take_awaited() {
  std::vector<std::string> keys;
  while (has_awaited() && keys.size() < kAwaitedAtOnce) {
    const SessionNum session = awaited_.extract(awaited_.begin()).value();
    if (is_starting(session))
      keys.push_back(start_keys_.at(session));
    else if (start_hook(session) == StartHook::retrying)
      keys.push_back(start_hook_retry_key(tables_->tree(), session));
  }
  awaited_out_ += keys.size();
  return keys;
}

void TaskFeed::awaited_done() {
  RCS_CHECK(awaited_out_ > 0);
  --awaited_out_;
}

void TaskFeed::session_ended(SessionNum session) {
  start_keys_.erase(session);
  awaited_.erase(session);
}

// The rest of a partly applied entry can add a row below the last one, so the search starts over.
void TaskFeed::hook_done() {
  RCS_CHECK(hooks_ > 0);
  if (--hooks_ == 0) last_hook_.clear();
}

}  // namespace raftcs::tables
