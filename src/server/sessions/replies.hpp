// replies.hpp: delivers the results of admitted commands and queries, and meters those calls.
//
// The reply to a command follows its session's current binding.
//
// Threads: none.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/admission/admission.hpp"
#include "server/leadership/handover.hpp"
#include "server/metering/call_meter.hpp"
#include "server/sessions/early_queries.hpp"
#include "server/sessions/renewal.hpp"
#include "server/sessions/session_table.hpp"

namespace raftcs::server {

Admission::Asker asker_of(const QueryItem& item);

class Replies {
 public:
  Replies(NodeState& node, Clients& clients, const Handover& handover, SessionTable& sessions,
          Admission& admission, const Renewal& renewal, CallMeter& meter, TimeBudgets& budgets)
      : node_(node),
        clients_(clients),
        handover_(handover),
        sessions_(sessions),
        admission_(admission),
        renewal_(renewal),
        meter_(meter),
        budgets_(budgets) {}

  void answer_commands(std::vector<rsm::Reply>& replies);
  // The log declares a decoupled service stalled when a command has waited too long. But the
  // service may only be slow, or replaying its backlog after a restart. So clients are told that
  // their commands are in doubt only while a service is unhealthy on this node. Otherwise the
  // replies will still arrive.
  void report_in_doubt() {
    if (!doubts_.empty() && node_.has(Trouble::service)) send_doubts();
  }
  void session_ended(SessionNum session);
  void lost_leadership();

  void answer_queries(std::vector<QueryDone>& queries);
  EarlyQueries early_queries;
  // A watch releases its share of the admission budget at once, and may be refused later.
  void settle(const QueryItem& item);
  void refuse(const QueryItem& item, raftcs_status_t status, uint64_t retry_after_ms = 0,
              std::string_view text = {});
  // Rejects a query that was already admitted, and releases its share of the admission budget.
  void refuse_accepted(const QueryItem& item, raftcs_status_t status, const std::string& text = {});
  raftcs_status_t redirect_status() const;

 private:
  void send_doubts();

  NodeState& node_;
  Clients& clients_;
  const Handover& handover_;
  SessionTable& sessions_;
  Admission& admission_;
  const Renewal& renewal_;
  CallMeter& meter_;
  TimeBudgets& budgets_;
  std::set<std::pair<SessionNum, RequestId>> doubts_;  // in-doubt commands not reported yet
};

}  // namespace raftcs::server
