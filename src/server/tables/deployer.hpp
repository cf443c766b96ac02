// deployer.hpp: one table service's part in deployments. On a follower it reports the member's
// code. On the leader it collects those reports, and has tables/deploy/deployment_plan.hpp decide.
//
// A report can be older than the member's file, and after a `touch` its digest does not show that.
// So the leader can begin a check: it sends a new number, which each member repeats in its reports
// once it has tried the file that it has then.
//
// Threads: none.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "server/leadership/code_leadership.hpp"
#include "server/tables/member_code.hpp"

namespace raftcs::server {

class Deployer {
 public:
  Deployer(NodeState& node, ServiceNum service, const tables::Pinned& applied,
           const MemberCode& code)
      : node_(node), service_(service), applied_(applied), code_(code) {}

  void code_changed();  // or the record
  void begin_leading();
  void stop_leading();
  void heard(const wire::PeerEnvelope& from, tables::CodeReport report);
  void set_awaits_any_index(bool awaits);  // see LeaderView
  void step();
  Mono next() const { return next_; }
  void check_invariants(bool is_leading) const;  // table_invariants.cpp

  // These require: this node leads.
  const Bytes& writes() const { return term_.plan.writes; }  // valid after step()
  const std::vector<Successor>& successors() const { return term_.successors; }
  // Whether it lacks the active code, and waits for reports or for a write that may change that.
  bool is_undecided() const;
  // Also takes the id of declarations. Returns that, or the whole digest.
  Result<std::string> accept(const std::string& digest_prefix);
  bool is_accepting() const { return !term_.accepted.empty(); }
  std::optional<bool> is_file_everywhere();  // see LoadConditions
  void begin_check();
  nlohmann::json to_json();

 private:
  struct Peer {
    Mono up_at, expected_since;  // when it last responded to Raft; since when its report is due
    Mono heard_at{};
    std::string incarnation{};
    std::optional<tables::CodeReport> report{};
  };
  struct Leadership {
    std::map<NodeId, Peer> peers{};
    std::string accepted{};
    bool awaits_any_index = false;
    uint64_t check = 0;  // the latest; 0: none has begun
    std::optional<std::vector<tables::MemberView>> planned_for{};
    tables::DeploymentPlan plan{};
    Mono outvoted_since = Mono::never();
    std::vector<Successor> successors{};
  };

  tables::CodeReport own_report() const;
  void send(NodeId to, const tables::CodeReport& report);
  bool lacks_check(const tables::CodeReport& report) const;
  void request_check(NodeId member);
  Peer& peer(NodeId id);
  std::vector<tables::MemberView> survey();
  tables::DeploymentPlan plan_for(const std::vector<tables::MemberView>& members) const;
  void lead();
  void find_successors(const std::vector<tables::MemberView>& members);
  void find_last_resorts(const std::vector<tables::MemberView>& members);

  NodeState& node_;
  const ServiceNum service_;
  const tables::Pinned& applied_;
  const MemberCode& code_;
  bool is_leading_ = false;
  Leadership term_;
  NodeId reported_to_;
  Mono next_ = Mono::never();
};

}  // namespace raftcs::server
