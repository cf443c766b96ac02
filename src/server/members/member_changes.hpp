// member_changes.hpp: runs membership changes and reports their outcome (member_changes.cpp).
#pragma once

#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "server/core/clients.hpp"
#include "server/members/contacts.hpp"
#include "server/members/member_plan.hpp"

namespace raftcs::server {

struct MemberOp {
  enum class Stage : uint8_t { preparing, catching_up, committing, done, failed };

  uint64_t number = 0;
  AdminOrigin origin;
  std::vector<MemberStep> steps;
  size_t step = 0;
  Stage stage = Stage::preparing;
  bool wait = false;   // wait for lagging members until the deadline
  NodeId heals;        // the corrupt member that this node readmits on its own, or 0
  bool force = false;  // proceed even if too few voters would be up
  Mono deadline;
  Mono catch_up_until;  // the deadline, or one try without `wait`

  // Stage catching_up uses the rounds of thesis 4.2.1.
  Index round_end;  // the last log index when the round began
  Mono round_began;
  std::optional<size_t> checks_awaited;  // answers about the learners' feature levels and memory
  // Stage committing.
  Index index;
  Term term;
  raft::Membership result;

  std::string text;  // human-readable progress
  bool ended() const { return stage == Stage::done || stage == Stage::failed; }
};

class MemberChanges {
 public:
  MemberChanges(NodeState& node, Clients& clients, Contacts& contacts)
      : node_(node), clients_(clients), contacts_(contacts) {}

  // The verb member_change. Requires: serving.
  void change(const AdminOrigin& origin, const nlohmann::json& args, Mono now);
  // Starts a change that the node itself requests. Requires: !running().
  void heal(const MemberChange& change, DurationNs patience, Mono now);
  void drive(Mono now);  // called in each event-loop iteration
  void stop(const Status& status);

  bool running() const { return op_ && !op_->ended(); }
  const std::optional<MemberOp>& last() const { return op_; }  // running, or the last one
  nlohmann::json to_json() const;
  // The configuration in force; a leader adds what it knows of each member.
  std::string members_json() const;

  // Asks a member for its highest feature level. Calls back later, with 0 if it does not answer.
  std::function<void(NodeId member, DurationNs patience, std::function<void(uint32_t level)> done)>
      ask_level;
  // Whether a member has the memory for the tables. An error is never reported within this call.
  std::function<void(NodeId member, DurationNs patience, std::function<void(const Status&)> done)>
      check_memory;

 private:
  bool are_voters_checked(MemberOp& op, const std::vector<NodeId>& learners, Mono now);
  void begin(MemberOp op, Mono now);
  Result<std::vector<MemberPlan>> plan_all(const MemberOp& op) const;
  void tell_plans(const AdminOrigin& origin, const std::vector<MemberPlan>& plans);
  bool propose(MemberOp& op, const MemberPlan& plan, Mono now);
  bool caught_up(MemberOp& op, const std::vector<NodeId>& who, Mono now);
  void watch(MemberOp& op, Mono now);
  void next_step(MemberOp& op, Mono now);
  void end(Status status);

  NodeState& node_;
  Clients& clients_;
  Contacts& contacts_;
  std::optional<MemberOp> op_;
  uint64_t count_ = 0;
};

}  // namespace raftcs::server
