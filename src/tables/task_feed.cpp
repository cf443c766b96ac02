// task_feed.cpp: see task_feed.hpp.
#include "tables/task_feed.hpp"

#include <utility>

#include "base/check.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kTimersAtOnce = 256, kHooksAtOnce = 4096;

}  // namespace

TaskFeed::TaskFeed(const Pinned& tables)
    : tables_(tables), summary_(tables->tree()), starts_from_(store::key_in(store::Space::hooks)) {
  find_first_starting();
}

void TaskFeed::set_tables(const Pinned& tables) {
  tables_ = tables;
  summary_ = TaskSummary(tables_->tree());
  find_first_starting();
}

// Session numbers rise with the log, and hooks run in its order. So the first start hook divides
// the sessions, and a new one comes after all rows that were searched before.
void TaskFeed::find_first_starting() {
  first_starting_ = {};
  if (!summary_.has_hooks()) return;
  const store::Tree tree = tables_->tree();
  const std::string space = store::key_in(store::Space::hooks);
  while (const std::optional<store::Row> row = tree.first_from(starts_from_)) {
    if (!row->key.starts_with(space)) return;
    if (const Task hook = hook_of(*row); hook.kind == store::TaskKind::session_start) {
      first_starting_ = SessionNum(hook.session);
      return;
    }
    starts_from_ = std::string(row->key) + '\0';
  }
}

std::optional<int64_t> TaskFeed::next_timer_in_ms(Clocks now) const {
  return timers_ == 0 ? summary_.next_due_in_ms(now) : std::nullopt;
}

std::vector<std::string> TaskFeed::take_timers(Clocks now) {
  if (next_timer_in_ms(now).value_or(1) > 0) return {};
  std::vector<std::string> keys = due_tasks(tables_->tree(), now, kTimersAtOnce);
  timers_ = keys.size();
  return keys;
}

std::vector<std::string> TaskFeed::take_hooks() {
  std::vector<std::string> keys;
  if (summary_.has_hooks() && hooks_ < kHooksAtOnce)
    keys = hooks_after(tables_->tree(), last_hook_, kHooksAtOnce - hooks_);
  if (!keys.empty()) last_hook_ = keys.back();
  for (std::string& key : std::exchange(retries_, {})) keys.push_back(std::move(key));
  hooks_ += keys.size();
  return keys;
}

void TaskFeed::expedite_retry(SessionNum session) {
  if (expedited_.insert(session).second)
    retries_.push_back(start_hook_retry_key(tables_->tree(), session));
}

void TaskFeed::timer_done() {
  RCS_CHECK(timers_ > 0);
  --timers_;
}

// The rest of a partly applied entry can add a row below the last one, so the search starts over.
void TaskFeed::hook_done() {
  RCS_CHECK(hooks_ > 0);
  if (--hooks_ == 0) last_hook_.clear();
}

}  // namespace raftcs::tables
