// reseeding.hpp: replaces a member's data with a copy from the others (reseeding.cpp).
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>

#include "server/core/waiting_calls.hpp"

namespace raftcs::server {

class Reseeding {
 public:
  Reseeding(NodeState& node, Clients& clients);

  // Verbs: reseed_plan (requires: serving) and reseed.
  void plan(const AdminOrigin& origin, const nlohmann::json& args);
  void mark(const AdminOrigin& origin, const nlohmann::json& args);
  // Returns whether reseed_plan with these arguments is a dry run.
  static bool only_plans(const nlohmann::json& args);
  void marked(const ReseedMarked& done);
  bool is_marked() const { return marked_; }

 private:
  std::set<NodeId> permitted();

  NodeState& node_;
  Clients& clients_;
  WaitingCalls<> marks_;
  bool marked_ = false;
  std::map<NodeId, Uuid> permits_;  // the incarnation of each member that may reseed
  Term permits_term_;
};

}  // namespace raftcs::server
