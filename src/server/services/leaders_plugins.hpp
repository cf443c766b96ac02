// leaders_plugins.hpp: asks the leader which libraries its plugins use for decoupled services,
// because a different library may give different results (plugin/library.hpp).
#pragma once

#include <set>
#include <string>

#include "server/services/offers.hpp"
#include "server/services/replicas.hpp"

namespace raftcs::server {

class LeadersPlugins {
 public:
  LeadersPlugins(NodeState& node, Offers& offers, Replicas& replicas)
      : node_(node), offers_(offers), replicas_(replicas) {}

  // Another one leads, or there are other services or behaviour versions.
  void look();
  void tick() { look(); }
  Mono next() const { return again_at_; }

 private:
  std::set<std::string> types_to_compare() const;
  void ask(const std::string& type);

  NodeState& node_;
  Offers& offers_;
  Replicas& replicas_;
  uint64_t round_ = 0;
  size_t unanswered_ = 0;  // of this round
  Mono again_at_ = Mono::never();
};

}  // namespace raftcs::server
