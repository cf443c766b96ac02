// evaluator.hpp: orders the commands of one table service on the leader, has a worker run them, and
// proposes their results. docs/internals/table-services.md has the protocol and the state diagram.
//
// Each call stays in one queue until the log has decided on it. The queue has three parts: proposed
// calls, the running batch, and waiting calls. Transactions are numbered consecutively, and each
// has read the writes of those before it. If one is not accepted, all later calls run again.
//
// An evaluator lives for one term of leadership. No I/O, clock or thread.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "rsm/machine.hpp"
#include "tables/tool_calls.hpp"
#include "tables/worker.hpp"

namespace raftcs::tables {

struct Request {
  rsm::Command command;
  Bytes caller{};
  Mono since{};
};

class Evaluator {
 public:
  struct Effects {
    std::vector<rsm::Transaction> proposals;
    std::optional<BatchJob> batch;
    std::vector<rsm::Command> lookup;  // which of these does the log already know?
    std::string failure;               // of the latest call that failed
  };

  // Requires: every entry of earlier terms is applied in `tables`.
  Evaluator(ServiceNum service, Pinned tables, const Limits& limits)
      : service_(service), limits_(limits), tables_(std::move(tables)), summary_(tables_->tree()) {}

  // Without code, calls wait. With `why_none` they fail for that reason instead.
  void set_code(std::shared_ptr<Code> code, std::string why_none = {});
  // `may_be_known`: it may have been sent before.
  void submit(Request request, bool may_be_known, Mono now);
  void looked_up(const std::vector<bool>& is_known);
  void batch_done(BatchResult&& done, Mono now);
  // Returns the command, if the log has answered it.
  std::optional<Request> transaction_ended(const rsm::TransactionEnded& ended, Mono now);
  // Must follow the transactions that it includes, before the next step.
  void set_tables(Pinned tables);

  Effects step(Mono now, Clocks clocks);
  Mono next() const { return next_; }
  std::vector<Request> take_unanswered();  // the service was dropped

 private:
  enum class Phase : uint8_t {
    open,      // the worker's overlay has exactly the proposed transactions
    draining,  // the overlay is gone or outdated, so nothing runs until all proposals are applied
    broken     // likewise, and what is proposed or running has read a write that was not accepted
  };
  enum class Known : uint8_t { unchecked, checking, no, yes };
  struct Item {
    Request request;  // of a task: no session, and the key of its row as the payload
    Known known = Known::no;
    uint8_t crashes = 0;
    Bytes failure{};
    uint64_t bytes = 0;  // of its proposal

    bool is_task() const { return !request.command.session; }
    bool is_tool() const { return is_tool_call(request.command.payload.view()); }
  };

  void check_invariants() const;
  void reopen();
  void queue_tasks(Mono now, Clocks clocks);
  void queue_hooks();
  void add_task(size_t place, const std::string& key);
  void drop_waiting_tasks(size_t from);
  void start_lookup();
  void start_batch(Clocks clocks);
  void run_tool();
  void mark_repeated_keys(size_t end);
  void fail_waiting(const std::string& reason);
  void propose(CallResult&& result);
  void worker_lost(const BatchResult& lost, Mono now);

  const ServiceNum service_;
  const Limits limits_;
  Pinned tables_;
  TaskSummary summary_;  // of `tables_`; every event-loop iteration steps every service
  std::shared_ptr<Code> code_;
  std::string why_no_code_;

  Phase phase_ = Phase::draining;
  std::deque<Item> items_;
  size_t proposed_ = 0, running_ = 0;
  size_t to_ignore_ = 0;  // proposals that the log will ignore; their calls are waiting again
  uint64_t proposed_bytes_ = 0;
  uint64_t next_number_ = 0;
  Mono batch_since_;

  bool has_unchecked_ = false, is_looking_up_ = false;
  size_t tasks_ = 0;       // in the queue
  std::string last_hook_;  // the key of the last one that was queued
  Mono tasks_paused_until_;
  std::map<SessionNum, Mono> full_sessions_;  // and since when
  Mono next_ = Mono::never();
  Effects effects_;
};

}  // namespace raftcs::tables
