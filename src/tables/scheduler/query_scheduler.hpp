// query_scheduler.hpp: runs the queries of one table service on this member's query workers.
//
// The first worker always runs. Another one starts when queries keep waiting, or at once when they
// wait and every worker is in a long call. It stops when it has been idle for a while. A worker
// returns a batch's results together, so batches are short, and the other calls of a long call's
// batch are taken back and run elsewhere.
//
// No I/O, clock or thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tables/scheduler/backlog_meter.hpp"
#include "tables/scheduler/fair_queue.hpp"
#include "tables/scheduler/run_meter.hpp"
#include "tables/worker/worker_state.hpp"

namespace raftcs::tables {

using QueryId = uint64_t;

class QueryScheduler {
 public:
  struct Answer {
    QueryId id = 0;
    CallResult result{};
    Index applied{};  // of the tables that it has read
    bool has_lost_worker = false;
  };
  struct Conditions {
    Mono now;
    const std::shared_ptr<Code>& code;  // null stops the workers
    const Pinned& tables;
    Index applied;
    Clocks clocks;
    uint32_t cluster_level = 0;
  };
  struct Effects {
    std::vector<BatchJob> jobs;
    std::vector<WorkerId> probes;  // which call are these running? See probed()
    std::vector<QueryId> dropped;  // their callers are gone
    std::vector<QueryId> late;     // they could not finish before their deadlines
  };
  using HasCaller = std::function<bool(QueryId)>;

  QueryScheduler(const Limits& limits, size_t workers_max, HasCaller has_caller,
                 RunMeter* meter = nullptr);

  void add(QueryId id, FlowId flow, Call call, Deadline deadline = {}, CallerId caller = kNoCaller);
  std::vector<Answer> job_done(WorkerId worker, BatchResult&& done, Mono now);
  void probed(WorkerId worker, std::optional<size_t> running_call, Mono now);
  std::vector<QueryId> take_waiting();

  Effects step(const Conditions& conditions);
  Mono next() const { return next_; }
  const std::string& start_failure() const { return slots_.front().state.start_failure(); }
  size_t unanswered() const;  // waiting or running
  void check_invariants() const;

 private:
  struct Item {
    FlowId flow = 0;
    QueryId id = 0;
    Call call{};
    Deadline due{};
    CallerId caller = kNoCaller;
    uint8_t crashes = 0;
    Deadline deadline() const { return due; }
    size_t payload_bytes() const { return call.payload.size(); }
  };
  struct Running {
    std::vector<Item> items{};
    Index applied{};
    Mono charged_until{};
    Mono probe_at = Mono::never();
    std::optional<size_t> probed_call{};  // what the last probe found
    std::optional<size_t> slow_call{};    // its place in the batch; `items` then holds only that
  };
  struct Slot {
    WorkerState state{};
    Running running{};
  };

  Slot& slot_of(WorkerId worker) { return slots_.at(worker - kFirstQueryWorker); }
  void put_back(std::vector<Item>* items, size_t kept);
  void meter_run(const Item& item, DurationNs run_ns, RunMeter::Outcome outcome);
  void start_batch(WorkerId worker, const Conditions& conditions, Effects* effects);
  bool must_leave_last_worker(FlowId flow, Mono now) const;
  bool is_overloaded(const Slot& slot) const;
  bool wants_worker(const Slot& slot, const Conditions& conditions) const;
  Mono deadline_of(const Slot& slot) const;

  const Limits limits_;
  const size_t workers_max_;
  const HasCaller has_caller_;
  RunMeter* const meter_;  // may be null
  FairQueue<Item> waiting_{kQuickQueryNs};
  BacklogMeter backlog_;
  Mono reserved_until_;  // slow flows leave the last worker to quick ones until then
  std::vector<Slot> slots_;
  Mono next_ = Mono::never();
};

}  // namespace raftcs::tables
