// command_queue.hpp: shares the command worker equally between clients and tasks.
//
// Clients create timers and hooks, so the share of those must not shrink with the number of
// clients. A batch holds only one of the two kinds, so each pays exactly the time that it has used.
// Either kind may use the time that the other leaves.
//
// No I/O, clock or thread.
#pragma once

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "tables/scheduler/fair_queue.hpp"

namespace raftcs::tables {

// `Item` is as for FairQueue, and has a function `is_task()`.
template <class Item>
class CommandQueue {
 public:
  FairQueue<Item> commands, tasks;

  size_t size() const { return commands.size() + tasks.size(); }
  void put_back(Item&& item) { queue_of(item.is_task()).put_back(std::move(item)); }

  template <class Choose>
  std::vector<Item> take_batch(size_t calls_max, const Choose& choose) {
    bool is_stopped = false;
    const auto noting_stop = [&](const Item& item) {
      const Pick pick = choose(item);
      is_stopped = pick == Pick::stop;
      return pick;
    };
    const bool are_tasks_next = task_credit_ns_ >= 0;
    if (FairQueue<Item>& first = queue_of(are_tasks_next); first.size() > 0) {
      std::vector<Item> batch = first.take_batch(calls_max, noting_stop);
      if (!batch.empty() || is_stopped) return batch;
    }
    std::vector<Item> batch = queue_of(!are_tasks_next).take_batch(calls_max, noting_stop);
    if (!batch.empty()) task_credit_ns_ = std::clamp(task_credit_ns_, -kSavedMaxNs, kSavedMaxNs);
    return batch;
  }

  void charge(std::span<const Item> ran, DurationNs elapsed_ns) {
    if (ran.empty()) return;
    queue_of(ran.front().is_task()).charge(ran, elapsed_ns);
    const DurationNs cost_ns = std::max(elapsed_ns, kCallMinNs);
    task_credit_ns_ += ran.front().is_task() ? -cost_ns : cost_ns;
  }

 private:
  // An idle kind saves only enough time to bridge a commit, for which its next calls may wait.
  static constexpr DurationNs kSavedMaxNs = 2 * kBatchSliceNs;

  FairQueue<Item>& queue_of(bool is_task) { return is_task ? tasks : commands; }

  DurationNs task_credit_ns_ = 0;  // the time of commands, minus that of tasks
};

}  // namespace raftcs::tables
