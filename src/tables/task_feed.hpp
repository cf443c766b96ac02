// task_feed.hpp: finds the timers and session hooks that the leader has to run next.
//
// They are rows of the applied tables until their transactions are applied. The feed hands each row
// out once, and only a bounded number at a time. No I/O, clock or thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tables/hook_upkeep.hpp"
#include "tables/tasks.hpp"
#include "tables/worker.hpp"

namespace raftcs::tables {

class TaskFeed {
 public:
  explicit TaskFeed(const Pinned& tables);
  void set_tables(const Pinned& tables);

  // Both return the keys of rows. Call the matching function below when the log has accepted one.
  std::vector<std::string> take_timers(Clocks now);
  std::vector<std::string> take_hooks();
  void timer_done();
  void hook_done();
  // A command waits for the second attempt of this start hook. take_hooks() then returns it, once,
  // so that it does not queue behind overdue timers.
  void expedite_retry(SessionNum session);
  bool has_retries() const { return !retries_.empty(); }
  void session_ended(SessionNum session) { expedited_.erase(session); }

  // When take_timers() will next return any. Nothing: not before the tables change.
  std::optional<int64_t> next_timer_in_ms(Clocks now) const;
  // The first attempt of the session's start hook is not applied yet.
  bool is_starting(SessionNum session) const {
    return first_starting_ && session >= first_starting_;
  }
  StartHook start_hook(SessionNum session) const {
    if (!summary_.has_failed_starts()) return StartHook::settled;
    return start_hook_of(tables_->tree(), session);
  }

 private:
  void find_first_starting();

  Pinned tables_;
  TaskSummary summary_;            // every event-loop iteration steps every service
  size_t timers_ = 0, hooks_ = 0;  // handed out and not done
  std::string last_hook_;          // the key of the last one that was handed out
  SessionNum first_starting_;      // 0: no start hook is recorded
  std::string starts_from_;        // no start hook has a lower key
  std::set<SessionNum> expedited_;
  std::vector<std::string> retries_;  // their keys, until they are handed out
};

}  // namespace raftcs::tables
