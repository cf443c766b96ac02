// session.cpp: see session.hpp.
#include "client/session.hpp"

namespace raftcs::client {
namespace {

bool contains(const std::vector<std::string>& list, const std::string& item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

}  // namespace

Addresses Session::addresses() const {
  Addresses all;
  for (const std::string& e : options.endpoints) all.push_back(&e);
  if (cluster != nullptr) {
    for (const wire::MemberInfo& m : cluster->members) {
      const bool known = m.client_address.empty() || contains(options.endpoints, m.client_address);
      if (!known) all.push_back(&m.client_address);
    }
    for (const std::string& address : cluster->former)
      if (!contains(options.endpoints, address)) all.push_back(&address);
  }
  return all;
}

bool Session::is_own_address(const std::string& address) const {
  const Addresses all = addresses();
  return std::any_of(all.begin(), all.end(), [&](const std::string* a) { return *a == address; });
}

void Session::hold(Mono* until, uint64_t retry_after_ms, Random& random, Mono now) {
  ++counters.busy;
  const DurationNs hint_ns = retry_after(retry_after_ms);
  if (*until == Mono::never()) {
    *until = now + std::max(pause.next(random), random.at_least(hint_ns));
  } else {
    *until = std::max(*until, now + hint_ns);  // a further rejection of the same batch
  }
}

}  // namespace raftcs::client
