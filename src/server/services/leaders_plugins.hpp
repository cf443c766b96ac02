// leaders_plugins.hpp: finds out which library (plugin/library.hpp) may run each decoupled service,
// because a different one may give different results.
//
// It is the leader's, unless the members outvote the leader: the library that wrote the data wins.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/decoupled/replicas.hpp"
#include "server/services/offers.hpp"

namespace raftcs::server {

class LeadersPlugins {
 public:
  LeadersPlugins(NodeState& node, Offers& offers, Replicas& replicas)
      : node_(node), offers_(offers), replicas_(replicas) {}

  // Starts a new comparison. Call when the leader, the services or their behaviour versions change.
  void look();
  void tick() { look(); }
  Mono next() const { return again_at_; }

  // For Offers: the answers to other members.
  std::optional<std::string> plugin_of(const std::string& type) const;
  std::optional<wire::TypeOffer> vote_on(const std::string& question) const;

 private:
  struct Poll {  // of one service
    rsm::ServiceInfo service;
    std::vector<EngineVote> votes{};
    size_t awaited = 0;  // voters
    bool is_decided = false;
  };
  struct Comparison {  // of one type
    plugin::Edition leaders{};
    std::map<ServiceNum, Poll> polls{};
  };
  struct Verdict {
    std::string type;
    plugin::Edition expected;
    std::optional<EngineVote> overruling{};  // the library that has outvoted the leader's
  };

  std::set<std::string> types_to_compare() const;
  void ask_leader(const std::string& type);
  void begin_polls(const std::string& type, const plugin::Edition& leaders);
  void ask_voter(NodeId voter, const rsm::ServiceInfo& service, const std::string& question);
  bool needs_more_votes(const Poll& poll) const;
  void count(const std::string& type);
  bool is_decided(const Poll& poll) const;
  void conclude(const std::string& type, const Comparison& comparison);
  std::optional<EngineVote> overruling(const Poll& poll, const plugin::Edition& leaders) const;
  void update_hold();

  plugin::Edition own_plugin(const std::string& type) const;
  EngineVote own_vote(ServiceNum service, const std::string& type, uint32_t apply_version) const;
  std::vector<NodeId> voters() const;
  bool is_unconfirmed(const std::string& type) const;

  NodeState& node_;
  Offers& offers_;
  Replicas& replicas_;
  uint64_t round_ = 0;
  std::map<std::string, Comparison> comparisons_;  // of this round, until they are concluded
  std::map<ServiceNum, Verdict> verdicts_;
  Mono again_at_ = Mono::never();
};

}  // namespace raftcs::server
