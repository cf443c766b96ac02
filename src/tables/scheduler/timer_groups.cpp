// timer_groups.cpp: see timer_groups.hpp.
#include "tables/scheduler/timer_groups.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/mutant.hpp"
#include "raftcs_tables.h"
#include "tables/rows/scheduled_calls.hpp"

namespace raftcs::tables {
namespace {

static_assert(RAFTCS_TIMER_AFTER == 0 && RAFTCS_TIMER_AT == 1);

constexpr size_t kTimersSearchedPerStep = 4096;  // the search runs in the event loop
constexpr size_t kFoundTimersMax = 4096;

std::string_view group_name_of(const store::Row& row) {
  const store::TaskKind kind = kind_of_task(row.key);
  if (kind == store::TaskKind::timer) return row.value.empty() ? "$timer" : task_name_in(row.value);
  return kind == store::TaskKind::session_start ? "$start" : "$end";
}

}  // namespace

void TimerGroups::Search::add(std::string_view key) {
  if (key >= from) return;
  found.emplace(key);
  if (found.size() > kFoundTimersMax) from = found.extract(std::prev(found.end())).value();
}

void TimerGroups::Search::merge(const Search& other) {
  from = std::min(from, other.from);
  found.erase(found.lower_bound(from), found.end());
  for (const std::string& key : other.found) add(key);
}

std::vector<TimerGroupId> TimerGroups::ids() const {
  std::vector<TimerGroupId> all;
  all.reserve(groups_.size());
  for (const auto& [id, group] : groups_) all.push_back(id);
  return all;
}

TimerGroupId TimerGroups::group_of(const store::Row& row) const {
  const auto id = ids_.find(group_name_of(row));
  return id == ids_.end() ? kSharedTimers : id->second;
}

TimerGroupId TimerGroups::group_of(const store::Tree& tables, std::string_view key) const {
  const std::optional<std::string_view> call = tables.get(key);
  return call ? group_of({key, *call}) : kSharedTimers;
}

std::vector<DueTimer> TimerGroups::take(const store::Tree& tables, Clocks now) {
  std::vector<DueTimer> due;
  for (auto& [id, group] : groups_) {
    if (group.handed_out > 0) continue;
    const size_t before = due.size();
    group.is_searching = false;
    if (is_split()) {
      for (const int32_t clock : {RAFTCS_TIMER_AFTER, RAFTCS_TIMER_AT})
        take_of_clock(tables, id, clock, now.of(clock), &due);
    } else {
      for (std::string& key : due_tasks(tables, now, kTimersAtOnce))
        due.push_back({.key = std::move(key)});
    }
    group.handed_out = due.size() - before;
  }
  if (is_split()) merge_recovered(tables);
  return due;
}

// A key stays in `found` until its row is gone, because a timer that is handed out may not run.
void TimerGroups::take_of_clock(const store::Tree& tables, TimerGroupId id, int32_t clock,
                                int64_t now_ms, std::vector<DueTimer>* due) {
  Group& group = groups_.at(id);
  Search& search = group.searches.at(static_cast<size_t>(clock));
  const size_t count_max = due->size() + kTimersAtOnce;
  for (auto key = search.found.begin(); key != search.found.end();) {
    if (due->size() == count_max || deadline_in(*key) > now_ms) return;
    if (const auto call = tables.get(*key); call && group_of({*key, *call}) == id)
      due->push_back({id, *key++});
    else
      key = search.found.erase(key);
  }
  const std::string prefix = due_prefix(clock);
  std::string_view last;
  size_t visited = 0;
  tables.for_each_from(search.from, [&](const store::Row& row) {
    if (!row.key.starts_with(prefix) || deadline_in(row.key) > now_ms) return false;
    if (due->size() == count_max || visited++ == kTimersSearchedPerStep) {
      group.is_searching = true;
      return false;
    }
    if (group_of(row) == id) due->push_back({id, *search.found.emplace(row.key).first});
    last = row.key;
    return true;
  });
  if (!last.empty()) search.from = std::string(last) + '\0';
}

// A group with due timers stays, or the shared group would have to search for them again.
void TimerGroups::merge_recovered(const store::Tree& tables) {
  const std::string failures = store::key_in(store::Space::failures);
  const std::optional<store::Row> first = tables.first_from(failures);
  const bool has_retries = first && first->key.starts_with(failures);
  Group& shared = groups_.at(kSharedTimers);
  for (auto each = ids_.begin(); each != ids_.end();) {
    const Group& group = groups_.at(each->second);
    if (group.is_busy() || (group.has_failed && has_retries)) {
      ++each;
      continue;
    }
    for (size_t clock = 0; clock < shared.searches.size(); ++clock)
      shared.searches.at(clock).merge(group.searches.at(clock));
    groups_.erase(each->second);
    each = ids_.erase(each);
  }
  if (!is_split()) shared = {.handed_out = shared.handed_out};  // writes are no longer followed
}

// The next row may belong to another group, so the time can be early.
std::optional<int64_t> TimerGroups::next_in_ms(const store::Tree& tables, Clocks now) const {
  std::optional<int64_t> in_ms;
  for (const auto& [id, group] : groups_) {
    if (group.handed_out > 0) continue;
    for (const int32_t clock : {RAFTCS_TIMER_AFTER, RAFTCS_TIMER_AT}) {
      const Search& search = group.searches.at(static_cast<size_t>(clock));
      const auto row =
          tables.first_from(search.found.empty() ? search.from : *search.found.begin());
      if (row && row->key.starts_with(due_prefix(clock)))
        in_ms = std::min(in_ms.value_or(INT64_MAX), deadline_in(row->key) - now.of(clock));
    }
  }
  return in_ms;
}

void TimerGroups::done(TimerGroupId id, size_t count) {
  Group& group = groups_.at(id);
  RCS_CHECK(group.handed_out >= count);
  group.handed_out -= count;
}

void TimerGroups::follow_writes(const Bytes& writes) {
  if (!is_split()) return;
  const std::array prefixes{due_prefix(RAFTCS_TIMER_AFTER), due_prefix(RAFTCS_TIMER_AT)};
  store::for_each_write(writes, [&](std::string_view key, std::optional<std::string_view> call) {
    for (size_t clock = 0; clock < prefixes.size(); ++clock)
      if (call && key.starts_with(prefixes.at(clock)))
        groups_.at(group_of({key, *call})).searches.at(clock).add(key);
    return true;
  });
}

void TimerGroups::failed(const store::Tree& tables, std::string_view key) {
  const std::optional<std::string_view> call = tables.get(key);
  if (!call || RCS_MUTANT("T8-tasks")) return;
  const auto [id, is_new] = ids_.emplace(group_name_of({key, *call}), last_id_ + 1);
  if (is_new) groups_[++last_id_].searches = groups_.at(kSharedTimers).searches;
  groups_.at(id->second).has_failed = true;
}

// The time that was left at `since` is kept, because storing a timeout takes a second failed batch.
void TimerGroups::yield_after(Mono since, Mono now) {
  yields_until_ = now + (std::max(now, yields_until_) - since);
}

bool TimerGroups::must_yield(TimerGroupId id, Mono now) const {
  return now < yields_until_ && groups_.at(id).has_failed &&
         std::ranges::any_of(
             groups_,
             [](const auto& each) { return !each.second.has_failed && each.second.is_busy(); });
}

}  // namespace raftcs::tables
