// fair_queue.hpp: shares the time of a service's workers among flows of calls.
//
// This is weighted fair queueing with equal weights. A flow's calls keep their order. Each flow has
// a virtual start time, which advances by the time that its calls have taken. The call that is
// expected to finish first in virtual time goes next. So a flow waits in proportion to the number
// of other flows, however long their queues are, and quick calls pass slow ones.
//
// No I/O, clock or thread.
#pragma once

#include <algorithm>
#include <deque>
#include <span>
#include <tuple>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/check.hpp"
#include "base/deadline.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {

using FlowId = uint64_t;

constexpr DurationNs kCallMinNs = 1000;

// What to do with the call that is next.
enum class Pick : uint8_t {
  take,
  take_alone,  // in a batch of its own
  skip_flow,   // its flow cannot run now
  stop         // nothing may pass it
};

// Whether the calls that are charged have ended.
enum class Charged : uint8_t { finished, still_running };

// `Item` has a member `flow`, and a function `payload_bytes()`.
template <class Item>
class FairQueue {
 public:
  explicit FairQueue(DurationNs batch_ns = kBatchSliceNs) : batch_ns_(batch_ns) {}

  size_t size() const { return size_; }
  size_t size(FlowId id) const {
    const auto flow = flows_.find(id);
    return flow == flows_.end() ? 0 : flow->second.items.size();
  }
  DurationNs expected_call_ns(FlowId id) const {
    const auto flow = flows_.find(id);
    return flow == flows_.end() ? kCallMinNs : flow->second.call_ns;
  }

  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const Flow* flow : listed_) std::ranges::for_each(flow->items, visit);
  }

  void push(Item&& item) { admit_to(item.flow).items.push_back(std::move(item)); }
  // Undoes take_batch() for one call. Put the last one back first.
  void put_back(Item&& item) { admit_to(item.flow).items.push_front(std::move(item)); }

  // Removes and returns the calls of a flow.
  std::deque<Item> take_flow(FlowId id) {
    const auto flow = flows_.find(id);
    if (flow == flows_.end()) return {};
    size_ -= flow->second.items.size();
    return std::exchange(flow->second.items, {});
  }

  // Removes and returns the first calls of each flow, as long as `is_wanted` is true for them.
  template <class IsWanted>
  std::vector<Item> take_while(const IsWanted& is_wanted) {
    std::vector<Item> taken;
    for (Flow* flow : listed_)
      while (!flow->items.empty() && is_wanted(flow->items.front())) taken.push_back(pop(*flow));
    return taken;
  }

  // Removes and returns the first calls of each flow, as long as their `deadline()` is near and
  // `cannot_finish` is true for them.
  template <class CannotFinish>
  std::vector<Item> take_late(Mono now, size_t calls_max, const CannotFinish& cannot_finish) {
    std::vector<Item> taken;
    for (Flow* flow : listed_) {
      while (!flow->items.empty() && taken.size() < calls_max) {
        const Item& item = flow->items.front();
        if (!item.deadline().is_too_late(now, flow->usual_ns) || !cannot_finish(item)) break;
        taken.push_back(pop(*flow));
      }
    }
    return taken;
  }

  // The expected time of all waiting calls. The first calls of a long flow stand for the others.
  template <class ExpectedNs>
  DurationNs work_ns(const ExpectedNs& expected_ns) const {
    constexpr size_t kSampleMax = 32;
    DurationNs total_ns = 0;
    for (const Flow* flow : listed_) {
      const size_t count = std::min(flow->items.size(), kSampleMax);
      DurationNs sample_ns = 0;
      for (size_t i = 0; i < count; ++i) sample_ns += expected_ns(flow->items[i]);
      if (count > 0)
        total_ns += sample_ns * std::ssize(flow->items) / static_cast<DurationNs>(count);
    }
    return total_ns;
  }
  // The same, if all calls of a flow are alike.
  DurationNs work_ns() const {
    DurationNs total_ns = 0;
    for (const Flow* flow : listed_) total_ns += flow->usual_ns * std::ssize(flow->items);
    return total_ns;
  }

  // Removes and returns the next calls, for about `batch_ns`. Results return by the batch, so
  // a call that is expected to be slow does not join quick ones.
  template <class Choose>
  std::vector<Item> take_batch(size_t calls_max, const Choose& choose) {
    std::vector<Item> batch;
    rank_flows();
    if (ranks_.empty()) return batch;
    batch.reserve(std::min(calls_max, size_));
    DurationNs expected_ns = 0;
    uint64_t bytes = 0;
    while (!ranks_.empty() && batch.size() < calls_max && bytes < kBatchBytesMax) {
      std::pop_heap(ranks_.begin(), ranks_.end());
      Flow& flow = *listed_[ranks_.back().place];
      const Pick pick = choose(std::as_const(flow.items.front()));
      if (pick == Pick::skip_flow) {
        flow.start_ns = std::max(flow.start_ns, virtual_ns_);  // it saves no time for later
        ranks_.pop_back();
        continue;
      }
      expected_ns += flow.call_ns;
      const bool must_be_first = pick == Pick::take_alone || expected_ns > batch_ns_;
      if (pick == Pick::stop || (must_be_first && !batch.empty())) break;
      bytes += flow.items.front().payload_bytes();
      batch.push_back(pop(flow));
      if (must_be_first) break;
      if (flow.items.empty()) {
        ranks_.pop_back();
      } else {
        ranks_.back().finish_ns += charge_for(flow.call_ns);
        std::push_heap(ranks_.begin(), ranks_.end());
      }
    }
    return batch;
  }

  // These calls ran in this order, and took `elapsed_ns` together. A worker starts no call after
  // its slice, so all time beyond that belongs to the last one.
  void charge(std::span<const Item> ran, DurationNs elapsed_ns, Charged state = Charged::finished) {
    if (ran.empty()) return;
    const DurationNs excess_ns = std::max<DurationNs>(elapsed_ns - kBatchSliceNs, 0);
    const DurationNs each_ns = std::max((elapsed_ns - excess_ns) / std::ssize(ran), kCallMinNs);
    for (const Item& item : ran) ++list(item.flow).uncharged_calls;
    const Flow* const last = &list(ran.back().flow);
    DurationNs charged_ns = 0, latest_start_ns = 0;
    for (Flow* flow : listed_) {
      const int64_t calls = std::exchange(flow->uncharged_calls, 0);
      if (calls == 0) continue;
      const DurationNs cost_ns = calls * each_ns + (flow == last ? excess_ns : 0);
      latest_start_ns = std::max(latest_start_ns, flow->start_ns);
      flow->start_ns += charge_for(cost_ns);
      charged_ns += charge_for(cost_ns);
      if (state == Charged::still_running) {  // The time so far is only a lower bound.
        flow->call_ns = std::max(cost_ns / calls, flow->call_ns);
        continue;
      }
      flow->usual_ns = std::min(cost_ns / calls, flow->call_ns);
      flow->call_ns = std::max(cost_ns / calls, flow->call_ns / 2);
    }
    // It advances at least by one flow's share, so newcomers cannot starve a slow flow.
    virtual_ns_ = std::max(virtual_ns_ + charged_ns / std::ssize(listed_), latest_start_ns);
  }

 private:
  static constexpr size_t kIdleFlowsKept = 256;

  struct Flow {
    std::deque<Item> items;
    DurationNs start_ns = 0;           // of its next call, in virtual time
    DurationNs call_ns = kCallMinNs;   // what that call is expected to take
    DurationNs usual_ns = kCallMinNs;  // the same, but ignoring a single slow call
    int64_t uncharged_calls = 0;       // zero outside of charge()
    bool is_listed = false;
  };
  struct Rank {  // the greatest goes first
    DurationNs finish_ns;
    size_t place;  // in `listed_`
    bool operator<(const Rank& other) const {
      return std::tie(finish_ns, place) > std::tie(other.finish_ns, other.place);
    }
  };

  // A flow waits until every other has had as much time. Among many flows, one slow call would then
  // block its flow for minutes, so that wait is cut to twice the call's time, or to a second.
  DurationNs charge_for(DurationNs cost_ns) const {
    return std::min(cost_ns, std::max(2 * cost_ns, kNsPerSecond) / std::ssize(listed_));
  }

  Flow& list(FlowId id) {
    Flow& flow = flows_[id];
    if (!flow.is_listed) {
      flow.is_listed = true;
      flow.start_ns = std::max(flow.start_ns, virtual_ns_);
      listed_.push_back(&flow);
    }
    return flow;
  }

  Flow& admit_to(FlowId id) {
    ++size_;
    return list(id);
  }

  Item pop(Flow& flow) {
    Item item = std::move(flow.items.front());
    flow.items.pop_front();
    --size_;
    return item;
  }

  void rank_flows() {
    for (Flow* flow : listed_) flow->is_listed = !flow->items.empty();
    std::erase_if(listed_, [](const Flow* flow) { return !flow->is_listed; });
    RCS_CHECK(listed_.size() <= size_ && listed_.empty() == (size_ == 0));
    if (flows_.size() >= sweep_at_) forget_idle_flows();
    ranks_.clear();
    for (const Flow* flow : listed_)
      ranks_.push_back(
          {.finish_ns = flow->start_ns + charge_for(flow->call_ns), .place = ranks_.size()});
    std::make_heap(ranks_.begin(), ranks_.end());
  }

  // An idle flow is remembered while it has had more than its share.
  void forget_idle_flows() {
    std::erase_if(flows_, [this](const auto& each) {
      return !each.second.is_listed && each.second.start_ns <= virtual_ns_;
    });
    sweep_at_ = 2 * flows_.size() + kIdleFlowsKept;
  }

  DurationNs batch_ns_;
  std::unordered_map<FlowId, Flow> flows_;
  std::vector<Flow*> listed_;  // includes every flow that has calls, in the order of arrival
  std::vector<Rank> ranks_;    // a heap, which keeps its memory between batches
  size_t size_ = 0;
  size_t sweep_at_ = kIdleFlowsKept;
  DurationNs virtual_ns_ = 0;
};

}  // namespace raftcs::tables
