// table_oracle.hpp: checks the committed transactions of table services against the recorded runs.
//
// The codes T1 to T32 are those of docs/internals/invariants.md.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>

#include "sim/chain_service.hpp"
#include "sim/index_oracle.hpp"
#include "sim/session_model.hpp"
#include "table_store/imported.hpp"
#include "tables/deploy/deployment_record.hpp"

namespace raftcs::sim {

class TableOracle final : public TransactionObserver {
 public:
  using Fail = std::function<void(const std::string& why)>;
  TableOracle(ChainWorld& world, const SessionModel& model, Fail fail, Fail hit)
      : world_(world), model_(model), fail_(std::move(fail)), hit_(std::move(hit)) {}

  std::optional<LedgerOp> applied(const rsm::Transaction& op, Term term) override;
  void rejected(const rsm::Transaction& op, Term term) override;

  bool is_committed(const ChainRun& run) const { return committed_.contains(run.number); }
  bool has_applied(const LedgerOp& op) const { return commands_.contains({op.who, op.what}); }
  ChainState state_at(ServiceNum service, Index index);
  ChainState state_after(ServiceNum service, uint64_t transaction);
  using RowChange = std::pair<uint64_t, std::string>;  // its transaction, and its kind
  std::vector<RowChange> changes_between(ServiceNum service, uint64_t after, uint64_t until);
  bool has_feed(ServiceNum service) { return services_[service].feed_bytes != 0; }
  // Whether the feed was replaced after that transaction, or was too small for the later changes.
  // The new id of a leadership is no reason.
  bool may_be_gone(ServiceNum service, uint64_t feed_id, uint64_t position);
  std::string pending_task(ServiceNum num);  // empty: all timers and hooks have run
  bool has_paused_timers();
  void check_reruns();
  void failed_at_index(ServiceNum service, Term term) { ++tallies_[{service, term}].unmarked; }
  const IndexOracle& indexes_of(ServiceNum service) { return services_[service].indexes; }

  // Gives a new run the cluster's session number and time, which all other checks use.
  void translate_imported(ChainRun* run);
  std::optional<uint64_t> wanted_import_offset(ServiceNum service);  // nothing: all has arrived
  std::string some_timer(ServiceNum service);

  // What the operator has done.
  void sent_tool_call(const Bytes& payload) { tool_calls_.insert(payload.str()); }
  void deployed(const std::string& digest) { deployed_.insert(digest); }  // over another file
  void accepted(const std::string& digest) { accepted_.insert(digest); }
  std::string active_code(ServiceNum service) { return services_[service].record.active; }
  std::function<bool(NodeId)> is_voter;  // false while its role is changing

 private:
  struct FeedState {  // after a transaction
    uint64_t start = 0, keep_bytes = 0, added_bytes = 0;
  };
  struct Service {
    std::map<Index, ChainState> states{{Index(), {}}};
    std::map<uint64_t, ChainState> states_by_number{{0, {}}};
    std::vector<RowChange> changes;
    std::map<uint64_t, FeedState> feed_history;  // by transaction
    std::map<uint64_t, uint64_t> feed_starts;    // by id: the transaction that began its feed
    uint64_t feed_start = 0;                     // 0: it is off
    uint64_t feed_bytes = 0;                     // its configured size; 0: it is off
    uint64_t quota_bytes = 0;                    // at its last committed run; 0: none was in force
    int64_t now_ms = 0;
    std::map<std::string, int64_t> deadlines_ms;  // by timer
    std::map<std::string, bool> is_task;          // by timer
    std::map<std::string, uint64_t> row_bytes;    // of the declared tables, by key
    std::optional<int64_t> periodic_timer_ms;     // the deadline in its row
    std::optional<int64_t> period_end_ms;  // of the period in which that task last took effect
    IndexOracle indexes;
    tables::DeploymentRecord record;
    std::set<std::string> superseded;
    std::set<std::string> with_extra, with_dropped;  // the rows that have a value of such a field
    bool has_shared_file = false, has_hooks = false, are_timers_paused = false;
    store::ImportState import{.stage = store::ImportStage::loading};  // only if it is imported
    std::set<std::string> exported_hooks;  // the rows of those that wait or fail
    std::set<SessionNum> start_tried, end_tried, started, ended, commanded;
    bool was_last_task_over_quota = false;
  };
  struct Tally {  // of runs, and of the rejections and lost workers that excuse reruns
    uint64_t useful = 0, discarded = 0, undecided = 0, setbacks = 0;
    uint64_t unmarked = 0;  // failures at the quota or an index name no run, so they seem discarded
  };
  using Leadership = std::pair<ServiceNum, Term>;

  void note_changes(Service& service, const rsm::Transaction& op);
  void note_writes(Service& service, const rsm::Transaction& op);
  void check_deployment(Service& service, const rsm::Transaction& op);
  bool check_drop(Service& service, const rsm::Transaction& op);
  bool is_tool_command(const rsm::Transaction& op) const;
  void check_import(Service& service, const rsm::Transaction& op);
  void check_command(Service& service, const ChainRun& run, const rsm::Transaction& op);
  uint64_t data_bytes();
  bool has_unfinished_import();
  void check_period(Service& service, const ChainRun& run);
  void check_task(Service& service, const ChainRun& run);

  ChainWorld& world_;
  const SessionModel& model_;
  const Fail fail_, hit_;
  std::set<std::string> deployed_, accepted_, tool_calls_;
  std::map<ServiceNum, Service> services_;
  std::set<uint64_t> committed_;
  std::map<std::pair<uint32_t, uint64_t>, ServiceNum> commands_;
  std::map<Leadership, Tally> tallies_;
};

}  // namespace raftcs::sim
