// task_feed.hpp: finds the timers and session hooks that the leader has to run next.
//
// They are rows of the applied tables until their transactions are applied. The feed hands each row
// out once, and only a bounded number at a time. No I/O, clock or thread.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tables/rows/hook_upkeep.hpp"
#include "tables/rows/tasks.hpp"
#include "tables/scheduler/timer_groups.hpp"
#include "tables/worker/worker.hpp"

namespace raftcs::tables {

class TaskFeed {
 public:
  explicit TaskFeed(const Pinned& tables);
  void set_tables(const Pinned& tables);
  void unpin() { tables_.reset(); }  // see Evaluator

  // Both return the keys of rows. When the log has accepted one, call groups().done() or
  // hook_done().
  std::vector<DueTimer> take_timers(Clocks now);
  std::vector<std::string> take_hooks();
  // In the place of take_timers(), while timers must not run: only the retries of hooks.
  std::vector<std::string> take_retries(Clocks now);
  TimerGroups& groups() { return groups_; }
  void hook_done();

  // A command waits for this session's start hook. So that it waits neither for the hooks of other
  // sessions nor for overdue timers, take_awaited() also returns the hook. Running it twice is
  // harmless, because the first run deletes its row.
  void await_start(SessionNum session);
  bool has_awaited() const { return !awaited_.empty() && awaited_out_ == 0; }
  std::vector<std::string> take_awaited();
  void awaited_done();
  void find_resumed_starts();  // after resume_start_hooks(), and before any further command
  void session_ended(SessionNum session);

  // When take_timers() may next return any. Nothing: not before the tables change.
  std::optional<int64_t> next_timer_in_ms(Clocks now) const;
  std::optional<int64_t> next_retry_in_ms(Clocks now) const;  // the same for take_retries()
  // Of the most overdue timer or retry; 0 or less if none is due.
  int64_t lateness_ms(Clocks now) const { return -summary_.next_due_in_ms(now).value_or(0); }
  // The first attempt of the session's start hook is not applied yet.
  bool is_starting(SessionNum session) const;
  StartHook start_hook(SessionNum session) const {
    if (!summary_.has_failed_starts()) return StartHook::settled;
    return start_hook_of(tables_->tree(), session);
  }

 private:
  void find_starts();

  TimerGroups groups_;
  Pinned tables_;
  bool has_tasks_;                                // in those tables
  TaskSummary summary_;                           // every event-loop iteration steps every service
  size_t hooks_ = 0;                              // handed out and not done
  std::string last_hook_;                         // the key of the last one that was handed out
  std::string searched_to_;                       // the key from which find_starts() continues
  std::string retries_from_;                      // the key from which take_retries() continues
  std::map<SessionNum, std::string> start_keys_;  // of open sessions; their rows may be gone
  std::set<SessionNum> awaited_;
  size_t awaited_out_ = 0;  // handed out and not done
};

}  // namespace raftcs::tables
