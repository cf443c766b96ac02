// table_services.hpp: this member's table services. Routes the node's events to them.
//
// Threads: none.
#pragma once

#include <map>

#include "server/leadership/code_leadership.hpp"
#include "server/tables/command_order.hpp"
#include "server/tables/feed_renewal.hpp"
#include "server/tables/reader_watch.hpp"
#include "server/tables/step_schedule.hpp"
#include "server/tables/table_service.hpp"
#include "server/tables/tool_audit.hpp"
#include "tables/admin/tool_reader.hpp"

namespace raftcs::server {

class TableServices final : private Evaluators {
 public:
  TableServices(NodeState& node, Clients& clients, Sessions& sessions, Handover& handover);

  const TableService* find(ServiceNum service) const;
  Deployer* deployer(ServiceNum service);
  bool watches(const std::string& file) const;
  void describe(PluginFile* plugin) const;  // if a service refuses or holds that file
  bool ignores_time(ServiceNum service, std::string_view method);
  bool is_importing(ServiceNum service) const;
  bool have_timers() const { return totals_.with_timers != 0; }
  bool empty() const { return services_.empty(); }
  // Of all applied tables, as the quota counts them.
  uint64_t data_bytes() const { return totals_.data_bytes - totals_.deployment_bytes; }
  // After an iteration, these include every service that it has changed.
  const auto& awake() const { return schedule_.awake(); }
  uint64_t name_changes() const { return name_changes_; }  // renames, drops and restores
  void set_quota(uint64_t bytes) { quota_bytes_ = bytes; }
  void set_key_bytes(uint64_t bytes) { ledger_.set_key_bytes(bytes); }
  const tables::QuotaLedger& ledger() const { return ledger_; }  // empty unless this node leads

  // Takes the commands to table services, and those that must wait for such commands.
  void command(Session& session, TimeBudget* budget, tables::Request&& request) {
    order_.submit(session, budget, std::move(request));
  }
  void unpin(ServiceNum service);  // applied() must follow at once, with new tables
  void applied(ApplyDone& done);   // after NodeState::services is up to date
  void done(TableDone&& done);
  void code_reported(const wire::PeerEnvelope& from, const wire::PeerContact& contact);
  void log_failure(ServiceNum service, const std::string& reason);
  void began_serving();
  void lost_leadership();
  void step_commands();  // before the iteration's proposals leave
  void step_queries();   // after its read rounds have ended
  Mono next() const;
  void check_invariants() const;  // between iterations; table_invariants.cpp

 private:
  struct Totals {
    uint64_t data_bytes = 0;
    uint64_t deployment_bytes = 0;  // the part of those that the quota does not count
    uint64_t with_timers = 0;       // services

    void add(const TableService& service);
    void remove(const TableService& service);
  };

  // For an event that may give the service work. Null: there is no such service.
  TableService* wake(ServiceNum service);
  void wake_all();
  std::optional<Mono> idle_until(ServiceNum service) const;
  void set_tables(ServiceNum service, tables::Pinned applied);
  tables::Evaluator* wake_evaluator(ServiceNum service) override;
  void step_commands(TableService& service, tables::ProposalBudget* budget);
  void session_ended(SessionNum session);
  std::vector<std::string> deployed_digests(const std::string& type) const;
  void tables_dropped();
  void wake_watchers(ApplyDone& done);
  void ask(QueryItem&& item, const rsm::NamesView* idempotency_keys);

  NodeState& node_;
  Clients& clients_;
  Sessions& sessions_;
  CommandOrder order_;
  uint64_t quota_bytes_ = tables::kNoQuota;
  tables::QuotaLedger ledger_;  // outlives the evaluators in `services_`
  std::map<ServiceNum, TableService> services_;
  std::map<ServiceNum, tables::ToolReader> readers_;  // of the same services
  StepSchedule schedule_;                             // of the same services
  std::pair<NodeId, uint32_t> leader_and_level_;      // when all services were last woken
  ReaderWatch reader_watch_{node_, readers_};
  Totals totals_;
  uint64_t name_changes_ = 0;
  CodeLeadership leadership_;
  ToolAudit audit_;
  FeedRenewal feed_renewal_;
  bool is_leading_ = false;
  bool has_only_outlines_ = false;  // from ApplyDone::has_dropped_tables until the restore
};

}  // namespace raftcs::server
