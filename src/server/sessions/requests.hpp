// requests.hpp: admission of commands and queries, and routing of their replies (requests.cpp).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/members/leadership_transfer.hpp"
#include "server/reads/read_requests.hpp"
#include "server/reads/read_tickets.hpp"
#include "server/sessions/admission.hpp"
#include "server/sessions/call_meter.hpp"
#include "server/sessions/proposals.hpp"
#include "server/sessions/revocation.hpp"
#include "server/sessions/session_table.hpp"

namespace raftcs::tables {
struct Request;
}  // namespace raftcs::tables

namespace raftcs::server {

class Opening;

class Requests {
 public:
  // `log_at_start` is the last log index at startup, committed or not.
  Requests(NodeState& node, Clients& clients, const LeadershipTransfer& transfer,
           SessionTable& sessions, Proposals& proposals, Admission& admission,
           const Opening& opening, Revocation& revocation, Index log_at_start)
      : questions(node.options.election_timeout_ns / kQuestionsPerTimeout),
        meter(node),
        node_(node),
        clients_(clients),
        transfer_(transfer),
        sessions_(sessions),
        proposals_(proposals),
        admission_(admission),
        opening_(opening),
        revocation_(revocation),
        log_at_start_(log_at_start) {}

  // `name` is the command's idempotency key, or null. `user` is empty unless the client vouches.
  void command(Connection& c, Session& s, const wire::Request& m,
               const std::shared_ptr<const rsm::CommandName>& name, const Bytes& user, Mono now);
  void query(Connection& c, const wire::Query& m, const Bytes& user, Mono now);
  // Takes the commands to table services, and those that must wait for such commands.
  std::function<void(Session&, tables::Request&&)> to_tables;
  std::function<bool(ServiceNum)> is_importing;
  std::function<bool(ServiceNum)> ignores_sessions;  // a table service without session hooks
  std::function<bool(ServiceNum, std::string_view method)> ignores_time;  // of a table service
  // Does the service's code declare the method as a subscription? nullopt: it is still loading.
  std::function<std::optional<bool>(const rsm::ServiceInfo&, std::string_view method)> subscribes;
  // As `subscribes`, for a command. If that is not known yet, tells the client to send it again.
  std::optional<bool> is_subscription(Connection& c, Session& s, const wire::Request& m);
  void answer_replies(std::vector<rsm::Reply>& replies);
  void answer_queries(std::vector<QueryDone>& queries);
  // A watch releases its share of the admission budget at once, and may be refused later.
  void settle(const QueryItem& item);
  void refuse(const QueryItem& item, raftcs_status_t status, uint64_t retry_after_ms = 0,
              const std::string& text = {});

  // The log declares a decoupled service stalled when a command has waited too long. But the
  // service may only be slow, or replaying its backlog after a restart. So clients are told that
  // their commands are in doubt only while a service is unhealthy on this node. Otherwise the
  // replies will still arrive.
  void report_in_doubt() {
    if (!doubts_.empty() && node_.has(Trouble::service)) send_doubts();
  }
  void session_ended(SessionNum session);
  void lost_leadership();

  // For queries on their callers' threads. `tickets` reports the result.
  void want_read_index(uint64_t ticket, bool wants_time, Mono now);
  ReadTickets tickets;

  // Linearizable queries wait for a read round.
  bool want_round() const { return !reads_.empty() || next_ticket_ != 0; }
  const std::vector<QueryItem>& next_reads() const { return reads_; }
  bool next_ticket_wants_time() const { return next_ticket_ != 0 && ticket_wants_time_; }
  void round_begins(uint64_t token);
  void round_ready(uint64_t token, Index index);
  void round_failed(uint64_t token);
  void refuse_reads();  // except those whose read round is in progress
  void refuse_rounds();

  // On a follower, they wait for a read index from the leader (read_indexes.hpp).
  bool may_answer_here() const;
  void begin_questions();  // call before the first read index request
  void answer_here(std::vector<WaitingRead>&& reads);
  void refuse_here(std::vector<WaitingRead>&& reads);
  ReadRequests questions;
  Freshness freshness;  // bounds the staleness of the locally applied state
  CallMeter meter;
  TimeBudget inline_budget;                            // of all services on the shared apply thread
  std::map<ServiceNum, TimeBudget> decoupled_budgets;  // pending calls point into this

 private:
  static constexpr int kQuestionsPerTimeout = 4;  // read index retries per election timeout
  struct Round {
    Mono asked;
    std::vector<QueryItem> items;
    uint64_t ticket = 0;
  };
  void refuse_for_now(Connection& c, Session& s, const wire::RequestError& error, Verdict why);
  Decision admit(const QueryItem& item, ServiceNum service, Mono now);
  Decision delayed(Decision refusal, ServiceNum service, Deadline deadline);
  bool is_fresh_enough(const wire::Query& m) const;
  void ask_leader(QueryItem&& item, const std::string& service, Mono now);
  bool knows_services() const;
  void send_doubts();
  const char* busy_reason(const Decision& decision) const;
  Status check_name(const rsm::CommandName& name) const;
  // These two build error messages.
  std::string too_large(size_t bytes) const;
  std::string no_service(const std::string& name) const;
  raftcs_status_t redirect_status() const;
  // Rejects a query that was already admitted, and releases its share of the admission budget.
  void refuse_accepted(const QueryItem& item, raftcs_status_t status, const std::string& text = {});
  bool sees_index(const QueryItem& item, Index committed);

  NodeState& node_;
  Clients& clients_;
  const LeadershipTransfer& transfer_;
  SessionTable& sessions_;
  Proposals& proposals_;
  Admission& admission_;
  const Opening& opening_;
  Revocation& revocation_;
  const Index log_at_start_;
  std::vector<QueryItem> reads_;  // for the next round
  bool ticket_wants_time_ = false;
  uint64_t next_ticket_ = 0;                           // for the next round; 0: none
  std::map<uint64_t, Round> waiting_;                  // by token
  std::set<std::pair<SessionNum, RequestId>> doubts_;  // in-doubt commands not reported yet
};

}  // namespace raftcs::server
