// timers.hpp: what operators see of a service's timers, and the calls of `raftcs timer`.
//
// No I/O, clock or thread.
#pragma once

#include <string>
#include <string_view>

#include "table_store/old_tree.hpp"
#include "tables/admin/tool_calls.hpp"

namespace raftcs::tables {

constexpr std::string_view kTimersPausedKey("\0\0paused", 8);
inline bool are_timers_paused(const store::OldTree& tree) {
  return tree.get(kTimersPausedKey).has_value();
}

uint64_t count_timers(const store::Tree& tree);
uint64_t count_overdue_timers(const store::Tree& tree, Clocks now);  // it visits each of them
int64_t timer_lateness_ms(const store::Tree& tree, Clocks now);  // of the most overdue one, or 0

// The arguments are a prefix of the names, the lowest name and a limit.
Status list_timers(const store::Tree& tree, Clocks now, In* arguments, Out* out);

// The calls are [pause_timers], [resume_timers] and [cancel_timer, name]. The reply is 1 if the
// call changes anything, and otherwise 0. [cancel_calls, task, names] cancels those of the
// named timers that run the task once, and replies with their number.
// `applied` must include every earlier transaction.
bool is_timer_command(std::string_view verb);
CallResult run_timer_command(const store::Tree& applied, std::string_view tool_call);

}  // namespace raftcs::tables
