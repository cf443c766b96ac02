// evaluator.hpp: orders the commands of one table service on the leader, has a worker run them, and
// proposes their results. docs/internals/table-services.md has the protocol and the state diagram.
//
// A call is in one of three places until the log has decided on it: waiting, in the batch, or
// proposed. Transactions are numbered consecutively, and each has read the writes of those before
// it. If one is not accepted, all later calls wait again.
//
// An evaluator lives for one term of leadership. No I/O, clock or thread.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "rsm/machine.hpp"
#include "sys/random.hpp"
#include "table_store/imported.hpp"
#include "tables/admin/tool_calls.hpp"
#include "tables/deploy/deployment_writes.hpp"
#include "tables/rows/index_catalog.hpp"
#include "tables/rows/quota.hpp"
#include "tables/scheduler/command_queue.hpp"
#include "tables/scheduler/method_times.hpp"
#include "tables/scheduler/proposal_budget.hpp"
#include "tables/scheduler/run_meter.hpp"
#include "tables/scheduler/step_pacer.hpp"
#include "tables/scheduler/task_feed.hpp"
#include "tables/worker/worker_state.hpp"

namespace raftcs::tables {

struct Request {
  rsm::Command command;
  Bytes caller{};
  Mono since{};
  bool may_be_known = false;  // it may have been sent before
  Bytes user{};               // empty: the caller
  Mono deadline = Mono::never();
};

constexpr std::string_view kTooManyHooksText =
    "the service accepts no new session, because the tables exceed their memory quota and too many "
    "of its end hooks are waiting or failing. Correct the hook, or see 'raftcs table quota'";

// What the leader knows about sessions.
class SessionView {
 public:
  virtual ~SessionView() = default;
  virtual bool is_open(SessionNum session) const = 0;
  virtual bool has_unacknowledged_pushes(SessionNum session) const = 0;
  virtual rsm::Capabilities capabilities_of(SessionNum /*session*/) const { return {}; }
  // It has never called the service, and its key may not use it.
  virtual bool is_bystander(SessionNum /*session*/, ServiceNum /*service*/) const { return false; }
  // For a command with Command::after. False: the log would ignore it, so it must not run yet.
  virtual bool has_turn(const rsm::Command& /*command*/) const { return true; }
  // The expected time of the session's commands that no evaluator has yet; nullopt: there are none.
  // Shedding a quick call does not help slow ones, so on average they count as at most `call_ns`.
  virtual std::optional<DurationNs> held_work_ns(SessionNum /*session*/,
                                                 DurationNs /*call_ns*/) const {
    return {};
  }
};

class Evaluator {
 public:
  struct Conditions {
    Mono now{};
    Clocks clocks{};
    WorkerState::Phase worker = WorkerState::Phase::idle;
    bool has_disk_space = true;      // otherwise timers and hooks wait
    bool is_wall_time_known = true;  // otherwise timers for a time of day wait
    uint32_t cluster_level = rsm::kLevelMax;
    Bytes deployment_record{};  // writes that follow from the applied tables, and precede all calls
    const Code* loaded_code = nullptr;                // this member's, even if it is not active
    std::span<const std::string> deployed_digests{};  // see LoadConditions
    std::optional<bool> is_file_everywhere = true;    // see LoadConditions
    DurationNs commit_ns = 0;                         // what a commit is expected to take
    bool is_feed_stale = false;  // the change feed must restart before any other transaction
    sys::RandomSource* random = nullptr;              // for the ids of the change feed
    uint64_t proposed_bytes_max = kProposedBytesMax;  // see ProposalBudget::limit_bytes()
  };
  struct Effects {
    std::vector<rsm::Transaction> proposals;
    std::optional<BatchJob> batch;
    std::vector<rsm::Command> lookup;   // for rsm::forecast_runs()
    std::vector<std::string> log;       // failures and warnings of calls
    std::vector<std::string> refusals;  // of timers and hooks, for the log too
    uint64_t skipped_sessions = 0;      // of which no hook or command has run or will
    uint64_t refused_tasks = 0;
  };

  // Requires: every entry of earlier terms is applied in `tables`. The meter's callers are
  // sessions.
  Evaluator(ServiceNum service, Pinned tables, const Limits& limits, const SessionView& sessions,
            QuotaLedger& ledger, RunMeter* meter = nullptr);

  // Without code, calls wait. With `why_none` they fail for that reason instead.
  void set_code(const std::shared_ptr<Code>& code, std::string why_none = {});
  void submit(Request request);
  void session_ended(SessionNum session);  // drops its waiting commands
  void looked_up(const std::vector<bool>& will_run);
  void batch_done(BatchResult&& done, Mono now);
  // Returns the command, if the log has answered it.
  std::optional<Request> transaction_ended(const rsm::TransactionEnded& ended, Mono now);
  // Must follow the transactions that it includes, before the next step.
  void set_tables(Pinned tables);
  // Releases the tables. Until set_tables(), only submit() and transaction_ended() may be called.
  void unpin();

  Effects step(const Conditions& conditions);
  Mono next() const { return next_; }
  bool is_idle() const {
    return phase_ == Phase::open && waiting_.size() == 0 && batch_.empty() && proposed_.empty();
  }
  uint64_t held_bytes() const {  // for ProposalBudget
    return proposed_bytes_ + std::min(batch_.size() * expected_call_bytes(), kResultBytesMax);
  }
  int64_t lateness_ms(Clocks now) const { return holds_timers_ ? 0 : tasks_.lateness_ms(now); }
  // Is there a known reason why the log may ignore the latest proposals?
  bool has_doubtful_proposals() const { return doubtful_number_ + undecided_ >= next_number_; }
  DurationNs expected_ns(const Request& request) const {
    return times_.expected_ns(request.command.payload.view());
  }
  Mono running_since() const {
    return stage_ == BatchStage::running ? running_since_ : Mono::never();
  }
  // The methods in the running batch, of which the worker is in one. Requires: a meter.
  std::set<RunMeter::RowId> running_rows() const;
  DurationNs backlog_ns() const;           // the expected time until all waiting commands have run
  std::vector<Request> take_unanswered();  // the service was dropped

 private:
  // The flow of a command is its session's number. Writes of kNodeFlow never wait in the queue.
  // The flow of a timer is kTimerFlow minus the number of its group.
  static constexpr FlowId kNodeFlow = UINT64_MAX, kHookFlow = kNodeFlow - 1,
                          kAwaitedHookFlow = kNodeFlow - 2, kTimerFlow = kNodeFlow - 3;

  enum class Phase : uint8_t {
    open,      // the worker's overlay has exactly the proposed transactions
    draining,  // the overlay is gone or outdated, so nothing runs until all proposals are applied
    broken     // likewise, and what is proposed or running has read a write that was not accepted
  };
  enum class BatchStage : uint8_t { none, looking_up, ready, running };
  struct Item {
    FlowId flow = 0;
    Request request{};  // of a task: no session, and the key of its row as the payload
    rsm::Transaction::Result result = rsm::Transaction::Result::replied;  // expected or proposed
    uint8_t crashes = 0;
    bool is_shed = false;  // it passes through the worker without running, and then fails
    bool is_failure_metered = false;  // with the run that lost its worker
    int32_t app_code = 0;             // as proposed
    Bytes failure{};
    uint64_t proposed_bytes = 0;
    uint64_t awaited_catalog = 0;  // it needs an index that this version of `indexes_` is building

    SessionNum session() const { return request.command.session; }
    size_t payload_bytes() const { return request.command.payload.size(); }
    Deadline deadline() const { return {.since = request.since, .at = request.deadline}; }
    bool runs() const { return result != rsm::Transaction::Result::not_run; }
    bool is_task() const { return !session(); }
    bool is_timer() const { return is_task() && flow <= kTimerFlow; }  // or the retry of a hook
    TimerGroupId timer_group() const { return kTimerFlow - flow; }
    bool is_start_hook() const {
      return is_task() &&
             kind_of_task(request.command.payload.view()) == store::TaskKind::session_start;
    }
    bool is_tool() const { return is_tool_call(request.command.payload.view()); }
  };
  // The call whose pushes did not fit. It runs next, while `full_sessions_` is still true.
  struct PushRetry {
    FlowId flow = 0;
    uint32_t attempts = 0;
  };

  void check_invariants() const;
  void follow_tables();
  void worker_lost(const BatchResult& lost, Mono now);
  std::string_view refusal_of(const Item& item, const CallResult& result) const;
  void end_batch(size_t proposed);
  void put_back(Item&& item);
  void propose(Item&& item, CallResult&& result);
  void note_answer(const Item& item, const rsm::TransactionEnded& ended);

  void reopen(const Conditions& conditions);
  Bytes writes_for_code(const Conditions& conditions) const;
  uint64_t upkeep_bytes_max() const;
  Call call_of(const Item& item);
  void note_timer_row(std::string_view stored_call);
  void note_hook_row(bool is_start);
  void meter_batch(BatchResult& done, Mono now);
  void meter_run(size_t place, DurationNs run_ns, RunMeter::Outcome outcome);
  bool needs_upkeep(const Conditions& conditions) const;
  bool can_finish_import() const;
  Bytes upkeep_writes(Clocks now);
  Mono background_step_at(const Conditions& conditions) const;
  void start_background_step(const Conditions& conditions);
  void count_hook_event();
  bool is_hook_search_due() const;
  bool exceeds_hook_limit(uint64_t hooks) const;
  bool is_from_unseen_session(const Item& item) const;
  bool waits_for_start_hook(SessionNum session);
  void queue_tasks(const Conditions& conditions);
  void drop_waiting_timers();
  void note_timer_results(std::span<const CallResult> results, Mono now);
  void note_timer_failure(const Item& failed);
  void fail_waiting(const std::string& reason);
  // Before the first result it assumes large calls, because all services begin together.
  uint64_t expected_call_bytes() const { return call_bytes_.value_or(kBatchBytesMax); }
  void note_result_sizes(std::span<const CallResult> results);
  void choose_batch(const Conditions& conditions);
  bool has_turn(const Item& item) const {
    return !item.request.command.after || sessions_.has_turn(item.request.command);
  }
  bool choose_late_calls(size_t calls_max, const Conditions& conditions);
  bool can_run_methods(const Conditions& conditions) const;
  bool needs_lookup(const Item& item) const;
  void start_lookup();
  void start_batch(const Conditions& conditions);
  CallResult tool_result(const Item& item, const Conditions& conditions) const;
  uint64_t feed_entropy(const Conditions& conditions) const;
  bool needs_feed_id() const;
  void renew_feed_id(const Conditions& conditions);
  CallResult repair_result(std::string_view call) const;
  void run_tool(const Conditions& conditions);

  const ServiceNum service_;
  const Limits limits_;
  const SessionView& sessions_;
  RunMeter* const meter_;  // may be null
  Pinned tables_;
  // Workers, `tasks_` and `failed_starts_` have the service's numbers of sessions.
  const store::SessionAliases aliases_;
  // These follow from `tables_`.
  store::ImportState import_;
  std::optional<std::string> deployment_record_;
  uint64_t deployment_bytes_ = 0;
  bool needs_sweep_ = false;
  bool holds_timers_ = false;
  IndexCatalog indexes_;
  uint64_t catalog_version_ = 1;
  std::optional<uint64_t> inherited_feed_id_;  // while the feed has the id of an earlier leadership

  StepPacer pacer_;
  TaskFeed tasks_;
  QuotaAccount quota_;
  std::shared_ptr<Code> code_;
  std::string why_no_code_;

  Phase phase_ = Phase::draining;
  CommandQueue<Item> waiting_;
  MethodTimes times_;
  std::vector<Item> batch_;
  // For a running batch of tasks, whose names are in the tables. Nothing: no method runs.
  std::vector<std::optional<RunMeter::RowId>> task_rows_;
  BatchStage stage_ = BatchStage::none;
  Mono running_since_;
  Mono deadlines_checked_at_, checks_deadlines_after_;
  std::deque<Item> proposed_;
  size_t undecided_ = 0;  // the transactions that the log has yet to report
  // Not in Item, because a deque would then allocate for each one.
  std::deque<Bytes> undecided_writes_;
  uint64_t proposed_bytes_ = 0;
  std::optional<uint64_t> call_bytes_;  // the size of recent results; never 0
  uint64_t next_number_ = 0;
  uint32_t cluster_level_ = 0;  // as of the last step
  uint64_t overlay_end_ =
      0;  // the number after the worker's last result; 0: its overlay is outdated
  // How many calls may be running or proposed. It grows with each accepted transaction and restarts
  // at 1 when work is discarded, so no more work is discarded than was accepted before.
  size_t window_;

  // The last id that the log has refused for a session's full reply cache. Its commands up to that
  // one run one at a time, because each reply may fill the cache again.
  std::map<SessionNum, RequestId> refused_up_to_;
  std::map<SessionNum, Mono> full_sessions_;     // pushes to them are refused until then
  std::map<SessionNum, Mono> crowded_sessions_;  // pushes to them are doubtful until then
  uint64_t doubtful_number_ = 0;                 // the last transaction with such a push
  std::optional<PushRetry> push_retry_;
  // Its timer has lost the worker. It precedes other timers, so that it pays for the restart.
  FlowId restart_flow_ = 0;
  std::set<SessionNum> failed_starts_;  // their commands wait until their hooks are abandoned
  std::set<std::string> unfit_timers_;  // the code cannot take their calls, so they are set aside
  std::optional<std::string> resumes_from_;  // the next waiting timer to try with this code
  OwedHooks owed_hooks_;                     // at the last search
  uint64_t events_since_search_ = 0;  // ends of sessions and runs of tasks that may change that
  Mono next_ = Mono::never();
  Effects effects_;
};

}  // namespace raftcs::tables
