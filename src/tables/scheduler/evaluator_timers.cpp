// evaluator_timers.cpp: gives each group of timers (timer_groups.hpp) a flow in the queue.
#include <algorithm>
#include <utility>

#include "tables/scheduler/evaluator.hpp"

namespace raftcs::tables {
namespace {

// Cluster time can stand still, and the time of day can jump.
constexpr int64_t kTimerWaitMaxMs = 1000;
constexpr int64_t kRetrySearchMs = 100;  // while timers are held

}  // namespace

void Evaluator::queue_tasks(const Conditions& conditions) {
  const auto queue = [&](FlowId flow, const std::string& key) {
    Item item{.flow = flow};
    item.request.command.payload = Bytes::copy(key);
    item.request.since = conditions.now;
    waiting_.tasks.push(std::move(item));
  };
  const auto wake = [&](std::optional<int64_t> in_ms, int64_t wait_min_ms) {
    if (in_ms) next_ = conditions.now + std::clamp(*in_ms, wait_min_ms, kTimerWaitMaxMs) * kNsPerMs;
  };
  for (const std::string& key : tasks_.take_hooks()) queue(kHookFlow, key);
  for (const std::string& key : tasks_.take_awaited()) queue(kAwaitedHookFlow, key);
  if (holds_timers_) {
    for (const std::string& key : tasks_.take_retries(conditions.clocks)) queue(kTimerFlow, key);
    return wake(tasks_.next_retry_in_ms(conditions.clocks), kRetrySearchMs);
  }
  Clocks clocks = conditions.clocks;
  if (!conditions.is_wall_time_known) clocks.wall_ms = 0;
  for (const DueTimer& due : tasks_.take_timers(clocks)) queue(kTimerFlow - due.group, due.key);
  wake(tasks_.next_timer_in_ms(clocks), 1);
  if (const Mono until = tasks_.groups().yields_until(); until > conditions.now)
    next_ = std::min(next_, until);
}

void Evaluator::drop_waiting_timers() {
  for (const TimerGroupId id : tasks_.groups().ids())
    tasks_.groups().done(id, waiting_.tasks.take_flow(kTimerFlow - id).size());
}

// Failures are noted last. Otherwise a task that fails in each batch might never have to yield.
void Evaluator::note_timer_results(std::span<const CallResult> results, Mono now) {
  for (size_t i = 0; i < results.size(); ++i)
    if (batch_[i].is_timer() && !results[i].has_failed)
      tasks_.groups().succeeded(batch_[i].timer_group());
  bool has_failure = false;
  for (size_t i = 0; i < results.size(); ++i) {
    if (!batch_[i].is_timer() || !results[i].has_failed || results[i].awaits_index) continue;
    note_timer_failure(batch_[i]);
    has_failure = true;
  }
  if (has_failure) tasks_.groups().yield_after(running_since_, now);
}

// The calls move before the batch is charged, so that the shared flow does not pay for the failure.
void Evaluator::note_timer_failure(const Item& failed) {
  if (holds_timers_) return;  // take_retries() knows only the shared group
  TimerGroups& groups = tasks_.groups();
  const store::Tree tree = tables_->tree();
  groups.failed(tree, failed.request.command.payload.view());
  if (failed.flow != kTimerFlow) return;
  const auto regroup = [&](Item& item) {
    if (item.flow != kTimerFlow) return;
    item.flow = kTimerFlow - groups.group_of(tree, item.request.command.payload.view());
    groups.done(kSharedTimers, 1);
    groups.hand_out(item.timer_group(), 1);
  };
  std::ranges::for_each(batch_, regroup);
  for (Item& item : waiting_.tasks.take_flow(kTimerFlow)) {
    regroup(item);
    waiting_.tasks.push(std::move(item));
  }
}

}  // namespace raftcs::tables
