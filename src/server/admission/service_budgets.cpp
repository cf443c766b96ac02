// service_budgets.cpp: see service_budgets.hpp.
#include "server/admission/service_budgets.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {

constexpr size_t kBudgetsKept = 4096;  // beyond this, those of dropped services must go

}  // namespace

ServiceBudgets::Budget& ServiceBudgets::of(ServiceNum service) {
  if (budgets_.size() >= kBudgetsKept && !budgets_.contains(service))
    std::erase_if(budgets_, [](const auto& each) { return each.second.costs.empty(); });
  return budgets_.try_emplace(service, limits_).first->second;
}

Decision ServiceBudgets::check(ServiceNum service, Asker who, uint64_t cost, Mono now) {
  Budget& budget = of(service);
  const auto mine = budget.costs.find(who);
  const uint64_t own_cost = mine == budget.costs.end() ? 0 : mine->second;
  // A few large calls can overfill the budget for seconds. A session with little in flight must
  // still reach the queue, where it gets its share of the time.
  if (own_cost + cost <= budget.meter.budget() / 16 / (budget.costs.size() + 1)) return {};
  const Decision decision = Admission::check(budget.meter, own_cost, budget.costs.size(), cost);
  if (!decision.accepted()) budget.meter.refused(cost, now);
  return decision;
}

bool ServiceBudgets::is_modest(ServiceNum service, Asker who) const {
  const Budget& budget = budgets_.at(service);
  return 2 * budget.costs.at(who) * budget.costs.size() < budget.meter.used();
}

void ServiceBudgets::add(ServiceNum service, Asker who, uint64_t cost) {
  if (cost == 0) return;
  Budget& budget = of(service);
  budget.costs[who] += cost;
  budget.meter.accepted(cost);
}

void ServiceBudgets::done(ServiceNum service, Asker who, uint64_t cost, Mono since, Mono now) {
  Budget& budget = of(service);
  const auto mine = budget.costs.find(who);
  if (mine == budget.costs.end()) return;  // leadership was lost meanwhile
  cost = std::min(cost, mine->second);
  budget.meter.done(cost, since, now);
  mine->second -= cost;
  if (mine->second == 0) budget.costs.erase(mine);
}

uint64_t ServiceBudgets::cancel(ServiceNum service, Asker who) {
  Budget& budget = of(service);
  const auto mine = budget.costs.extract(who);
  if (mine.empty()) return 0;
  budget.meter.cancelled(mine.mapped());
  return mine.mapped();
}

uint64_t ServiceBudgets::used() const {
  uint64_t sum = 0;
  for (const auto& [service, budget] : budgets_) sum += budget.meter.used();
  return sum;
}

uint64_t ServiceBudgets::budget() const {
  uint64_t sum = 0;
  for (const auto& [service, budget] : budgets_)
    if (!budget.costs.empty()) sum += budget.meter.budget();
  return sum;
}

}  // namespace raftcs::server
