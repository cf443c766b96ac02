// command_order.hpp: keeps the commands of a session in order across services, on the leader (X11).
//
// A table command reaches the log only after it has run, and the log may ignore its transaction. So
// a command for another service is held until its predecessor is proposed, and then names it in
// Command::after. If the log ignores the predecessor, it ignores that command too, and the leader
// repeats both. The client notices nothing.
//
// Consecutive commands for one table service form a group, whose order the evaluator keeps. Any
// other command is a group of its own. The stage of a group decides when the next may start:
//
//   evaluating ◀──another command──▶ proposed      The next group may start.
//       └──────────▶ doubtful ◀─────────┘          The next group waits until this one is gone.
//
// Invariants:
//  - If a session has several groups, their request ids increase.
//  - Once the log has ignored a command, all groups that its session then has are doubtful.
//
// Threads: none.
#pragma once

#include <deque>
#include <optional>
#include <set>
#include <unordered_map>
#include <vector>

#include "server/sessions/sessions.hpp"
#include "tables/scheduler/evaluator.hpp"

namespace raftcs::server {

class Evaluators {
 public:
  virtual ~Evaluators() = default;
  // Also schedules the service's next step. Null: it is not a table service.
  virtual tables::Evaluator* wake_evaluator(ServiceNum service) = 0;
};

class CommandOrder {
 public:
  CommandOrder(NodeState& node, Sessions& sessions, Evaluators& evaluators)
      : node_(node), sessions_(sessions), evaluators_(evaluators) {}

  // `budget` is that of a deterministic service, or else null.
  void submit(Session& session, TimeBudget* budget, tables::Request&& request);
  bool has_turn(const rsm::Command& command) const;  // see tables::SessionView
  std::optional<DurationNs> held_work_ns(SessionNum session, DurationNs call_ns) const;

  // Call before the command's transaction is proposed.
  void proposing(rsm::Command* command, bool is_doubtful);
  bool has_followers() const { return !releasable_.empty(); }
  // Passes on the commands that have waited for those proposals. Returns who must evaluate them.
  std::set<ServiceNum> release_followers();

  void doubt(SessionNum session);  // the log has ignored or postponed one of its commands
  void answered(const tables::Request& request);
  void ended(const rsm::OrderedCommandEnded& command);
  void service_dropped(std::vector<tables::Request>&& unanswered);
  void session_ended(SessionNum session);
  void lost_leadership();
  void check_invariants(bool is_leading) const;  // table_invariants.cpp

 private:
  enum class Stage : uint8_t { evaluating, proposed, doubtful };
  struct Group {
    ServiceNum evaluator{};  // 0: its command went straight to the log
    Stage stage = Stage::evaluating;
    RequestId last{};
    size_t undecided = 0;
    // If the group is doubtful, these are proposed when all earlier groups are gone.
    std::vector<tables::Request> unanswered{};
  };
  struct Held {
    tables::Request request;
    TimeBudget* budget = nullptr;
    DurationNs expected_ns = 0;
  };
  struct Order {
    size_t place_of(RequestId id) const;

    SessionNum session;
    ServiceNum payer;  // its admission budget pays for all these commands
    std::vector<Group> groups;
    RequestId last_evaluated;
    std::deque<Held> held;
    DurationNs held_ns = 0;
  };

  Order* find(SessionNum session);
  void advance(Order& order);
  void remove_finished_groups(Order& order);
  bool pass_on(Order& order, Held& next);
  bool is_late(const Order& order, const Held& next, const tables::Evaluator* evaluator) const;
  void begin_group(Order& order, rsm::Command* first);
  void propose(Order& order, Held& next);
  void settle(const Order& order, const tables::Request& request);

  NodeState& node_;
  Sessions& sessions_;
  Evaluators& evaluators_;
  std::unordered_map<SessionNum, Order> orders_;  // sessions with a table command in progress
  std::vector<SessionNum> releasable_;
};

}  // namespace raftcs::server
