// memory_quota.hpp: the size of the quota for all tables, its health warning and its admin verbs.
//
// While there are table services or keys share the quota, the leader polls the members for their
// memory limits and records changes in the log. tables/rows/quota.hpp enforces the resulting size.
//
// Threads: none.
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "server/core/usage_facts.hpp"
#include "server/core/waiting_calls.hpp"
#include "server/services/offers.hpp"
#include "server/sessions/proposals.hpp"
#include "server/tables/table_services.hpp"

namespace raftcs::server {

// Members report their memory limit in KiB as the highest version of this type.
constexpr const char* kMemoryOffer = "raftcs.memory";

class MemoryQuota {
 public:
  MemoryQuota(NodeState& node, Clients& clients, Proposals& proposals, Offers& offers,
              TableServices& services);

  void restored(const rsm::TableQuota& quota);
  void applied(const rsm::ApplyOutput& output, rsm::SessionBytes of_sessions);  // after the tables
  void members_changed();  // also when this node begins to serve
  void tick();
  Mono next() const { return poll_at_; }

  // The verbs table_quota and table_quota_set. They require: serving.
  void show(const AdminOrigin& origin, const nlohmann::json& args);
  void set(const AdminOrigin& origin, const nlohmann::json& args);
  void check_new_voter(NodeId member, DurationNs patience, std::function<void(const Status&)> done);
  wire::TypeOffer offer();
  nlohmann::json to_json() const;
  const QuotaFacts& facts() const { return facts_; }

 private:
  void show_with(const MemberOffers& reported);
  void read_own_limit();
  std::optional<uint64_t> limit_of(NodeId member) const;
  void record_limit(NodeId member, uint64_t bytes);
  Status check_voter_limit(uint64_t bytes) const;
  bool needs_limits() const {
    return !services_.empty() || (replicated_.is_shared && own_limit_bytes_ != 0);
  }
  void update_size();
  void update_budget();
  nlohmann::json parts_json() const;
  void update_health();
  void watch_reply_cache();
  std::string warning() const;

  NodeState& node_;
  Clients& clients_;
  Proposals& proposals_;
  Offers& offers_;
  TableServices& services_;
  WaitingCalls<rsm::SetQuota> proposed_;
  WaitingCalls<> surveys_;  // they wait for the members' present limits

  rsm::TableQuota replicated_;
  uint64_t own_limit_bytes_ = 0;  // 0: unknown
  QuotaFacts facts_;
  rsm::SessionBytes of_sessions_;
  std::pair<Term, rsm::MemoryBudget> proposed_budget_;
  uint64_t warned_percent_ = 0;   // the threshold that the warning names; 0: there is none
  Mono poll_at_ = Mono::never();  // never unless needs_limits()
};

}  // namespace raftcs::server
