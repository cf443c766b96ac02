// evaluator_deadlines.cpp: chooses the waiting commands that cannot finish in time.
#include <map>
#include <optional>

#include "tables/scheduler/evaluator.hpp"

namespace raftcs::tables {

// Waiting tasks get as much time as the commands.
DurationNs Evaluator::backlog_ns() const {
  const DurationNs commands_ns =
      waiting_.commands.work_ns([this](const Item& item) { return expected_ns(item.request); });
  return commands_ns + std::min(commands_ns, waiting_.tasks.work_ns());
}

// They fail through the log, which answers a duplicate as such, and keeps a resent one from running
// out of order. They get a batch of their own, so that their callers wait for no method.
bool Evaluator::choose_late_calls(size_t calls_max, const Conditions& conditions) {
  const Mono now = conditions.now;
  // More calls become late during each such batch. Most of the time must be left for the others.
  if (now > checks_deadlines_after_) deadlines_checked_at_ = now;
  const bool is_only_call = waiting_.commands.size() == 1;
  std::optional<DurationNs> queue_ns;  // computed only if a deadline is near
  batch_ = waiting_.commands.take_late(deadlines_checked_at_, calls_max, [&](const Item& item) {
    if (!has_turn(item)) return false;
    const std::optional<DurationNs> held_ns =
        sessions_.held_work_ns(item.session(), expected_ns(item.request));
    // The only waiting call delays no other, so it has all of its time.
    if (is_only_call && !held_ns) return deadlines_checked_at_ >= item.request.deadline;
    if (!queue_ns) queue_ns = backlog_ns();
    return !item.deadline().fits(now, *queue_ns + held_ns.value_or(0) + conditions.commit_ns);
  });
  std::multimap<std::string_view, Item*> keyed;
  for (Item& item : batch_) {
    item.is_shed = true;
    item.app_code = rsm::kFailedAsLate;
    if (const auto& key = item.request.command.name) keyed.emplace(key->name.view(), &item);
  }
  if (!keyed.empty())
    waiting_.commands.for_each([&keyed](const Item& other) {
      if (other.request.command.name == nullptr) return;
      for (auto [at, end] = keyed.equal_range(other.request.command.name->name.view()); at != end;
           ++at)
        at->second->app_code = rsm::kFailedAsLateCopy;
    });
  return !batch_.empty();
}

}  // namespace raftcs::tables
