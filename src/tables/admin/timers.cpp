// timers.cpp: see timers.hpp.
#include "tables/admin/timers.hpp"

#include <algorithm>

#include "tables/rows/scheduled_calls.hpp"

namespace raftcs::tables {
namespace {

constexpr size_t kListedTimersMax = 2000, kListedTimerBytesMax = 256 << 10;
constexpr size_t kCancelledCallsMax = 1000, kCancelWriteBytesMax = 512 << 10;

// Gives `visit` the lateness of each, from the highest, until it returns false for that clock.
template <class Visit>
void visit_overdue_timers(const store::Tree& tree, Clocks now, const Visit& visit) {
  for (const int32_t clock : {RAFTCS_TIMER_AFTER, RAFTCS_TIMER_AT})
    visit_prefix(tree, due_prefix(clock), [&](const store::Row& row) {
      const int64_t late_ms = now.of(clock) - deadline_in(row.key);
      return late_ms >= 0 && (kind_of_task(row.key) != store::TaskKind::timer || visit(late_ms));
    });
}

// Since the names were listed, a timer may have run, or have been replaced by one of another task.
CallResult cancel_calls(const store::Tree& applied, In* in, Overlay* rows) {
  const std::string_view task = in->text();
  const size_t names = in->array();
  if (task.empty() || names > kCancelledCallsMax) return tool_refusal(malformed_tool_call());
  uint64_t count = 0;
  for (size_t i = 0; i < names; ++i) {
    const Task timer{.name = std::string(in->text())};
    const std::string key = store::key_in(store::Space::tasks, timer.id());
    const std::optional<std::string_view> place = applied.get(key);
    if (!place) continue;
    const std::string_view call = applied.get(due_key_of({key, *place})).value_or("");
    if (task_name_in(call) == task && !is_periodic_call(call) && unschedule(rows, timer)) ++count;
  }
  if (in->failed() || !(*in)->at_end() || rows->written_bytes() > kCancelWriteBytesMax)
    return tool_refusal(malformed_tool_call());
  ByteWriter writes;
  rows->commit(&writes);
  return tool_count(count, writes.take_bytes());
}

}  // namespace

// The stored count includes the hooks that are being retried.
uint64_t count_timers(const store::Tree& tree) {
  Overlay rows;
  rows.rebase(tree, 0);
  uint64_t count = count_rows(rows, store::Space::tasks);
  for (const auto kind : {store::TaskKind::session_start, store::TaskKind::session_end})
    visit_prefix(tree, task_prefix(kind), [&count](const store::Row&) { return --count > 0; });
  return count;
}

uint64_t count_overdue_timers(const store::Tree& tree, Clocks now) {
  uint64_t count = 0;
  visit_overdue_timers(tree, now, [&count](int64_t) {
    ++count;
    return true;
  });
  return count;
}

int64_t timer_lateness_ms(const store::Tree& tree, Clocks now) {
  int64_t highest_ms = 0;
  visit_overdue_timers(tree, now, [&highest_ms](int64_t late_ms) {
    highest_ms = std::max(highest_ms, late_ms);
    return false;
  });
  return highest_ms;
}

Status list_timers(const store::Tree& tree, Clocks now, In* arguments, Out* out) {
  const std::string prefix = task_prefix(store::TaskKind::timer).append(arguments->text());
  const std::string from = task_prefix(store::TaskKind::timer).append(arguments->text());
  const uint64_t limit =
      std::min<uint64_t>((*arguments)->read_uint("", UINT64_MAX), kListedTimersMax);
  std::string items;
  Out item(&items);
  uint64_t count = 0;
  std::optional<std::string> next;
  tree.for_each_from(std::max(prefix, from), [&](const store::Row& row) {
    if (!row.key.starts_with(prefix)) return false;
    const Timer timer = timer_of(row);
    if (count == limit || items.size() >= kListedTimerBytesMax) {
      next = timer.name;
      return false;
    }
    ++count;
    const auto failure =
        tree.get(store::key_in(store::Space::failures, row.key.substr(store::kSpaceBytes)));
    item.map(7).text("name").text(timer.name);
    item.text("task").text(task_name_in(tree.get(due_key_of(row)).value_or("")));
    item.text("waiting").boolean(timer.waits_for_code);
    item.text("clock").text(timer.clock == RAFTCS_TIMER_AT ? "wall" : "cluster");
    item.text("due_in_ms").integer(timer.deadline_ms - now.of(timer.clock));
    item.text("failures").natural(scheduled_task_of(row).attempts);
    item.text("reason").text(failure.value_or(""));
    return true;
  });
  out->map(5).text("count").natural(count_timers(tree));
  out->text("paused").boolean(are_timers_paused(tree));
  out->text("lateness_ms").integer(timer_lateness_ms(tree, now));
  out->text("timers").array(count).raw(items).text("next");
  next ? out->text(*next) : out->raw(kNil);
  return Status::ok();
}

bool is_timer_command(std::string_view verb) {
  return verb == "pause_timers" || verb == "resume_timers" || verb == "cancel_timer" ||
         verb == "cancel_calls";
}

CallResult run_timer_command(const store::Tree& applied, std::string_view tool_call) {
  const std::string_view verb = tool_verb(tool_call);
  In in(tool_arguments(tool_call));
  Overlay rows;
  rows.rebase(applied, 0);
  rows.begin(1);
  if (verb == "cancel_calls") return cancel_calls(applied, &in, &rows);
  const Task timer{.name = std::string(verb == "cancel_timer" ? in.text() : "")};
  if (is_periodic_timer(applied, store::key_in(store::Space::tasks, timer.id())))
    return tool_refusal({RAFTCS_ERR_BAD_STATE,
                         "that timer belongs to a periodic task. Pause the timers, or deploy code "
                         "without the task. The timer then ends at its deadline without running"});
  if (verb == "cancel_timer")
    unschedule(&rows, timer);
  else if (const bool pauses = verb == "pause_timers"; pauses != are_timers_paused(applied))
    rows.set(kTimersPausedKey, pauses ? Overlay::Value("") : std::nullopt);
  if (!in->at_end()) return tool_refusal(malformed_tool_call());
  ByteWriter writes;
  rows.commit(&writes);
  const uint64_t changes = writes.size() == 0 ? 0 : 1;
  if (verb == "cancel_timer" && changes == 0)
    return tool_refusal(
        {RAFTCS_ERR_NOT_FOUND, "there is no such timer; it may have run. See 'raftcs timer list'"});
  return tool_count(changes, writes.take_bytes());
}

}  // namespace raftcs::tables
