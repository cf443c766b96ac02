// service_budgets.hpp: an admission budget for each service whose calls wait in a queue of its own.
//
// A slow service fills only its own budget, so calls to the others are still admitted.
//
// A value: time is an argument. Threads: none.
#pragma once

#include <map>
#include <unordered_map>

#include "server/admission/admission.hpp"

namespace raftcs::server {

class ServiceBudgets {
 public:
  using Asker = Admission::Asker;

  explicit ServiceBudgets(const Meter::Limits& limits) : limits_(limits) {}

  Decision check(ServiceNum service, Asker who, uint64_t cost, Mono now);
  // It has less than half of the mean in flight. Requires: it has something.
  bool is_modest(ServiceNum service, Asker who) const;
  void add(ServiceNum service, Asker who, uint64_t cost);
  void done(ServiceNum service, Asker who, uint64_t cost, Mono since, Mono now);
  uint64_t cancel(ServiceNum service, Asker who);  // all of its calls; returns their cost
  void clear() { budgets_.clear(); }

  // Both are sums over the services that have calls in flight.
  uint64_t used() const;
  uint64_t budget() const;

 private:
  struct Budget {
    explicit Budget(const Meter::Limits& limits) : meter(limits) {}
    Meter meter;
    std::unordered_map<Asker, uint64_t> costs;  // in flight; none is zero
  };
  Budget& of(ServiceNum service);

  Meter::Limits limits_;
  std::map<ServiceNum, Budget> budgets_;
};

}  // namespace raftcs::server
