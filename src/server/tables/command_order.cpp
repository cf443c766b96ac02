// command_order.cpp: see command_order.hpp.
#include "server/tables/command_order.hpp"

#include <algorithm>
#include <utility>

#include "base/check.hpp"

namespace raftcs::server {

size_t CommandOrder::Order::place_of(RequestId id) const {
  return static_cast<size_t>(std::ranges::lower_bound(groups, id, {}, &Group::last) -
                             groups.begin());
}

CommandOrder::Order* CommandOrder::find(SessionNum session) {
  const auto found = orders_.find(session);
  return found == orders_.end() ? nullptr : &found->second;
}

bool CommandOrder::has_turn(const rsm::Command& command) const {
  const auto found = orders_.find(command.session);
  const size_t place = found == orders_.end() ? 0 : found->second.place_of(command.id);
  return place == 0 || found->second.groups[place - 1].stage == Stage::proposed;
}

std::optional<DurationNs> CommandOrder::held_work_ns(SessionNum session, DurationNs call_ns) const {
  const auto found = orders_.find(session);
  if (found == orders_.end() || found->second.held.empty()) return std::nullopt;
  return std::min(found->second.held_ns, call_ns * std::ssize(found->second.held));
}

// --- events -------------------------------------------------------------------------------------

void CommandOrder::submit(Session& session, TimeBudget* budget, tables::Request&& request) {
  Order& order = orders_[session.num];
  RCS_CHECK(order.payer == session.waits_for);
  order.session = session.num;
  if (!order.payer) order.payer = session.waits_for = request.command.service;
  Held next{.request = std::move(request), .budget = budget};
  if (order.held.empty() && pass_on(order, next)) {
    if (order.groups.empty()) advance(order);
    return;
  }
  if (const tables::Evaluator* evaluator =
          evaluators_.wake_evaluator(next.request.command.service)) {
    next.expected_ns = evaluator->expected_ns(next.request);
  }
  order.held_ns += next.expected_ns;
  order.held.push_back(std::move(next));
}

void CommandOrder::proposing(rsm::Command* command, bool is_doubtful) {
  Order* order = find(command->session);
  if (order == nullptr) return;
  const size_t place = order->place_of(command->id);
  if (place == 0) command->after = {};
  Group& group = order->groups.at(place);
  if (group.stage != Stage::evaluating || command->id != group.last) return;
  group.stage = is_doubtful ? Stage::doubtful : Stage::proposed;
  if (!is_doubtful && !order->held.empty()) releasable_.push_back(command->session);
}

std::set<ServiceNum> CommandOrder::release_followers() {
  std::set<ServiceNum> services;
  for (const SessionNum session : std::exchange(releasable_, {})) {
    Order& order = orders_.at(session);
    advance(order);  // the proposal is undecided, so the order stays
    if (order.groups.back().stage == Stage::evaluating)
      services.insert(order.groups.back().evaluator);
  }
  return services;
}

void CommandOrder::doubt(SessionNum session) {
  Order* order = find(session);
  if (order == nullptr || order->groups.front().stage == Stage::doubtful) return;
  for (Group& group : order->groups) group.stage = Stage::doubtful;
}

void CommandOrder::answered(const tables::Request& request) {
  Order* order = find(request.command.session);
  if (order == nullptr) return;  // the session has ended
  Group& group = order->groups.at(order->place_of(request.command.id));
  RCS_CHECK(group.undecided > 0 && group.evaluator == request.command.service);
  settle(*order, request);
  if (--group.undecided == 0) advance(*order);
}

// Unless it is doubtful, the command's group has gone with the transaction before it.
void CommandOrder::ended(const rsm::OrderedCommandEnded& command) {
  Order* order = find(command.session);
  if (order == nullptr) return;
  const size_t place = order->place_of(command.id);
  const bool has_group = place < order->groups.size() && !order->groups[place].evaluator &&
                         order->groups[place].last == command.id;
  RCS_CHECK(has_group || !command.is_ignored);
  if (!has_group) return;
  Group& group = order->groups[place];
  group.undecided = 0;
  if (command.is_ignored)
    doubt(command.session);
  else
    settle(*order, std::exchange(group.unanswered, {}).at(0));
  advance(*order);
}

// The log refuses these commands, or finds that they were applied before.
void CommandOrder::service_dropped(std::vector<tables::Request>&& unanswered) {
  for (tables::Request& request : unanswered) {
    Order* order = find(request.command.session);
    if (order == nullptr) continue;
    doubt(order->session);
    Group& group = order->groups.at(order->place_of(request.command.id));
    group.unanswered.push_back(std::move(request));
    if (--group.undecided == 0) advance(*order);
  }
}

void CommandOrder::session_ended(SessionNum session) {
  if (const auto order = orders_.extract(session))
    sessions_.admission.move(Admission::asker(session), order.mapped().payer, {});
}

// Clients send their commands again to the next leader.
void CommandOrder::lost_leadership() {
  for (const auto& [num, order] : std::exchange(orders_, {}))
    if (Session* session = sessions_.table.find(num)) session->waits_for = {};
}

// --- progress -----------------------------------------------------------------------------------

// Destroys the order if no command is left.
void CommandOrder::advance(Order& order) {
  remove_finished_groups(order);
  for (; !order.held.empty() && pass_on(order, order.held.front()); order.held.pop_front())
    order.held_ns -= order.held.front().expected_ns;
  if (!order.groups.empty()) return;
  RCS_CHECK(order.held.empty());
  const SessionNum num = order.session;
  if (Session* session = sessions_.table.find(num)) session->waits_for = {};
  orders_.erase(num);
}

void CommandOrder::remove_finished_groups(Order& order) {
  auto group = order.groups.begin();
  for (; group != order.groups.end(); ++group) {
    // Its predecessor was answered at the first attempt, so the log cannot ignore it.
    const bool is_certain = !group->evaluator && group->stage == Stage::proposed;
    if (group->undecided > 0 && !is_certain) break;
    for (tables::Request& request : group->unanswered) {
      request.command.after = {};
      if (!is_certain) sessions_.proposals.add(request.command);
      settle(order, request);
    }
  }
  if (group != order.groups.end() && group->stage == Stage::doubtful)
    evaluators_.wake_evaluator(group->evaluator);  // it may have waited for its turn
  order.groups.erase(order.groups.begin(), group);
}

// Returns false if the command must be held. A resent command may have a reply although an earlier
// one has none, so the resent one neither follows nor precedes another group.
bool CommandOrder::pass_on(Order& order, Held& next) {
  tables::Request& request = next.request;
  std::vector<Group>& groups = order.groups;
  tables::Evaluator* evaluator = evaluators_.wake_evaluator(request.command.service);
  if (evaluator != nullptr && !groups.empty() &&
      groups.back().evaluator == request.command.service) {
    if (request.may_be_known && groups.size() > 1) return false;
  } else {
    if (!groups.empty() && (request.may_be_known || groups.back().stage != Stage::proposed))
      return false;
    request.command.is_late = is_late(order, next, evaluator);
    if (evaluator == nullptr || request.command.is_late) {
      propose(order, next);
      return true;
    }
    begin_group(order, &request.command);
  }
  Group& group = groups.back();
  if (group.stage != Stage::doubtful)
    group.stage = request.may_be_known ? Stage::doubtful : Stage::evaluating;
  order.last_evaluated = group.last = std::max(group.last, request.command.id);
  ++group.undecided;
  evaluator->submit(std::move(request));
  return true;
}

bool CommandOrder::is_late(const Order& order, const Held& next,
                           const tables::Evaluator* evaluator) const {
  const Deadline deadline{next.request.since, next.request.deadline};
  if (!deadline.is_set()) return false;
  // A deterministic service runs whatever is logged, so the wait there has to be forecast now.
  const bool has_budget = next.budget != nullptr && node_.options.queue_delay_ns > 0;
  const Mono start = node_.now + (has_budget ? next.budget->wait_ns() : 0);
  if (order.held.size() <= 1 && start == node_.now) return start >= deadline.at;
  if (evaluator == nullptr) {
    const DurationNs call_ns = has_budget ? next.budget->call_ns() : 0;
    // That forecast is rough, so it needs a reserve. A failure would need the same commit.
    const DurationNs reserve_ns = std::min(start - node_.now, kReplyMarginNs);
    return deadline.is_too_late(start, call_ns) && !deadline.fits(start, call_ns + reserve_ns);
  }
  const DurationNs call_ns = evaluator->expected_ns(next.request);
  if (!deadline.is_too_late(start, call_ns)) return false;
  const DurationNs own_ns = std::max(call_ns, held_work_ns(order.session, call_ns).value_or(0)) +
                            sessions_.proposals.expected_commit_ns();
  return !deadline.fits(start, own_ns) || !deadline.fits(start, own_ns + evaluator->backlog_ns());
}

void CommandOrder::begin_group(Order& order, rsm::Command* first) {
  if (!order.groups.empty()) first->after = order.groups.back().last;
  order.groups.push_back({.evaluator = first->service});
  if (order.payer == first->service) return;
  sessions_.admission.move(Admission::asker(order.session), order.payer, first->service);
  order.payer = first->service;
  if (Session* session = sessions_.table.find(order.session)) session->waits_for = order.payer;
}

// All commands between two transactions name the first of those, and so share one fate.
void CommandOrder::propose(Order& order, Held& next) {
  rsm::Command& command = next.request.command;
  Session* session = sessions_.table.find(order.session);
  if (session != nullptr && next.budget != nullptr && !command.is_late)
    session->pending.charge(command.id, next.budget);
  if (!order.groups.empty()) command.after = order.last_evaluated;
  sessions_.proposals.add(command);
  if (order.groups.empty()) return settle(order, next.request);
  order.groups.push_back({.stage = Stage::proposed, .last = command.id, .undecided = 1});
  order.groups.back().unanswered.push_back(std::move(next.request));
}

void CommandOrder::settle(const Order& order, const tables::Request& request) {
  sessions_.admission.settle(order.payer, Admission::asker(order.session),
                             request.command.payload.size(), request.since, node_.now);
}

}  // namespace raftcs::server
