// scheduled_calls.hpp: timers that run a method of the kind `task`.
//
// Such a timer has its call as the value of its row in `due`. So it shares names, limits and pauses
// with other timers. The node never hands it to code that cannot take the call: it sets the timer
// aside until the code changes.
#pragma once

#include "tables/rows/tasks.hpp"
#include "tables/types/definition.hpp"

namespace raftcs::tables {

// Checks the array [task, argument...], and returns its stored form.
Result<std::string> store_call(const Definition& code, std::string_view call);
std::string_view task_name_in(std::string_view stored);
// Appends the array of arguments for this code, unless `arguments` is null.
Result<const Method*> match_call(const Definition& code, std::string_view stored, Out* arguments);

// The first time after `cluster_ms` in the rhythm of a periodic task. Nothing: it runs only once.
std::optional<int64_t> next_period_ms(const Method& method, std::string_view stored,
                                      int64_t cluster_ms);
void schedule_period(Overlay* tables, const Method& method, int64_t deadline_ms);
bool is_periodic_call(std::string_view stored);
bool is_periodic_timer(const store::Tree& applied, std::string_view key);  // in `tasks`
// Gives each of the code's periodic tasks a timer, and returns the writes. The timers of other
// periodic tasks stay until they are due, so a task that returns does not run twice in a period.
Bytes follow_periodic_tasks(const store::Tree& applied, const Definition& code, int64_t cluster_ms);

bool can_take_call(const Definition& code, std::string_view stored);  // empty: for `on_timer`
// These take a key in `due`.
bool can_take_timer(const store::Tree& applied, const Definition& code, std::string_view key);
void set_timer_aside(Overlay* tables, std::string_view key);  // deletes that of a periodic task

// Makes some waiting timers due again, if the code takes their calls. `from` is empty at first, and
// is nothing once all have been tried. Returns the writes.
Bytes resume_waiting_timers(const store::Tree& applied, const Definition& code, uint64_t bytes_max,
                            std::optional<std::string>* from);
bool has_waiting_timers(const store::Tree& applied);
std::string describe_waiting_timer(const store::Tree& applied);  // empty: there is none

}  // namespace raftcs::tables
