// table_service.hpp: one table service on this member: its code, its queries and its health, and on
// the leader its evaluator.
//
// Threads: none. Jobs for the workers are effects of the node.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "server/core/node_state.hpp"
#include "server/core/repeated_logs.hpp"
#include "server/core/usage_facts.hpp"
#include "server/sessions/sessions.hpp"
#include "server/tables/command_order.hpp"
#include "server/tables/deployer.hpp"
#include "server/tables/table_queries.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::server {

class TableService final : private tables::SessionView {
 public:
  TableService(NodeState& node, Clients& clients, Sessions& sessions, CommandOrder& order,
               const rsm::ServiceInfo& info, tables::Pinned applied);
  std::vector<tables::Request> close();  // returns the commands without an answer

  void set_tables(tables::Pinned applied);
  void unpin();  // until set_tables(), in the same iteration
  void code_event(CodeEvent&& event);
  void ran(TablesRan&& done);
  void ask(QueryItem&& item);
  TableQueries& queries() { return queries_; }
  void outdate_watches() { queries_.watches().live().outdate_all(); }

  void begin_leading(tables::QuotaLedger& ledger);
  void stop_leading();
  Deployer& deployer() { return deployer_; }
  tables::Evaluator* evaluator() { return evaluator_ ? &*evaluator_ : nullptr; }
  void looked_up(const LookedUp& done);

  void renamed() { publish_health(); }
  // For the arguments, see tables::Evaluator::Conditions.
  void step_commands(std::span<const std::string> deployed_digests, bool is_feed_stale,
                     uint64_t proposed_bytes_max);
  uint64_t held_bytes() const { return evaluator_ ? evaluator_->held_bytes() : 0; }
  void step_queries(bool has_only_outline);  // see rsm::Machine::drop_tables()
  Mono next() const;
  bool is_idle() const;                          // without an event, it needs no step before next()
  void check_invariants(bool is_leading) const;  // table_invariants.cpp

  void log_failure(const std::string& text);
  void note_late_error();
  void worker_lost(const WorkerLost& lost);

  const tables::Pinned& applied() const { return tables_; }
  const tables::Code* code() const { return code_.get(); }
  const MemberCode& member_code() const { return member_code_; }
  CodeFacts code_facts() const;
  TimerFacts timer_facts() const;  // table_facts.cpp
  WatchFacts watch_facts() const;
  std::vector<IndexFacts> index_facts() const;
  ServiceNum number() const { return service_; }
  std::string name() const;
  const std::string& type() const { return type_; }
  tables::Clocks clocks() const;  // as its methods see them
  int64_t clock_offset_ms() const { return import_.clock_offset_ms; }
  const store::SessionAliases& aliases() const { return aliases_; }
  bool is_importing() const { return import_.stage != store::ImportStage::done; }
  const tables::Limits& limits() const { return limits_; }
  bool has_session_hooks() const;
  bool has_timers() const { return has_timers_; }
  uint64_t bytes() const { return tables_->bytes; }
  DurationNs busy_ns() const { return meter_.busy_ns(); }
  uint64_t data_bytes() const { return data_bytes_; }
  uint64_t deployment_bytes() const { return deployment_bytes_; }
  bool has_code() const { return code_ != nullptr; }
  const tables::Definition& definition() const { return code_->definition; }  // requires code
  std::vector<TableFacts> table_facts() const;                                // table_facts.cpp
  bool is_loading() const { return code_ == nullptr && member_code_.is_loading(); }

 private:
  bool is_open(SessionNum session) const override;
  bool has_unacknowledged_pushes(SessionNum session) const override;
  rsm::Capabilities capabilities_of(SessionNum session) const override;
  bool is_bystander(SessionNum session, ServiceNum service) const override;
  bool has_turn(const rsm::Command& command) const override { return order_.has_turn(command); }
  std::optional<DurationNs> held_work_ns(SessionNum session, DurationNs call_ns) const override {
    return order_.held_work_ns(session, call_ns);
  }

  void code_changed();
  void log_deployment();
  std::optional<ServiceFault> find_fault() const;
  std::string why_no_code() const;
  Status refusal_without_code() const;
  void refuse_watches_if_cut_off();
  Mono fails_calls_at() const;
  Mono critical_at() const;
  Mono pending_warning_at() const;
  Mono outvoted_warning_at() const;
  void watch_lateness(tables::Clocks now);
  void watch_running_batch();
  void watch_delay();
  void publish_loading();
  void publish_health();
  void note_start_failure();
  void post(uint64_t epoch, tables::BatchJob&& job);
  std::string label() const;

  NodeState& node_;
  Sessions& sessions_;
  CommandOrder& order_;
  const ServiceNum service_;
  const std::string type_;
  const tables::Limits limits_;
  const store::SessionAliases aliases_;
  tables::RunMeter& meter_;

  tables::Pinned tables_;
  std::string schema_, task_failure_, waiting_task_;  // as in `tables_`
  uint64_t data_bytes_ = 0, deployment_bytes_ = 0;
  bool has_timers_ = false, are_timers_paused_ = false;
  store::ImportState import_;

  MemberCode member_code_;
  Deployer deployer_;
  std::shared_ptr<tables::Code> code_;  // the running code, as last logged
  bool is_superseded_ = false;          // that code
  std::string start_failure_;           // as published in health
  uint64_t logged_deployment_ = 0;
  // Since when this member cannot run commands, and since when it loads or awaits a majority.
  Mono without_code_since_ = Mono::never(), pending_since_ = Mono::never();
  Mono outvoted_at_ = Mono::never();  // its code stopped being active, and health has yet to warn
  Mono late_warning_at_ = Mono::never();  // unless the timers catch up before
  Mono late_error_until_;                 // the end of that warning
  std::array<Mono, 2> killed_at_{Mono::never(), Mono::never()};  // for each WorkerRole
  Mono killed_warning_until_;
  std::string hang_;                      // the warning about a batch that has not returned
  Mono delay_review_at_ = Mono::never();  // never: its calls have no lasting delay
  Mono health_at_ = Mono::never();        // when the passing of time changes its health

  tables::WorkerState command_worker_;  // it also runs on followers, ready for a failover
  std::optional<tables::Evaluator> evaluator_;
  uint64_t epoch_ = 0;  // of the evaluator; 0 marks the jobs without calls
  Mono next_ = Mono::never();
  TableQueries queries_;
  Repeats failures_;
  Repeats task_refusals_;  // apart from those, because a refused task is not tried again
  uint64_t refused_tasks_ = 0;
};

}  // namespace raftcs::server
