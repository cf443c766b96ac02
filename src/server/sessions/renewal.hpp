// renewal.hpp: decides whether a client may replace its lost session without telling its program.
//
// That is harmless only while no service follows the session. A deployment can add session hooks
// long after the session's last command, so the answer is computed each time that it is sent.
//
// Threads: none.
#pragma once

#include <algorithm>
#include <map>

#include "server/sessions/session_table.hpp"

namespace raftcs::server {

class Renewal {
 public:
  void set_table_service(ServiceNum service, bool has_hooks) { has_hooks_[service] = has_hooks; }
  void service_dropped(ServiceNum service) { has_hooks_.erase(service); }

  // The service has replied to a command of the session.
  void replied(Session& s, ServiceNum service) const {
    if (s.table_services.contains(service)) return;
    if (has_hooks_.contains(service))
      s.table_services.insert(service);
    else
      s.is_followed = true;
  }

  bool is_harmless(const Session& s) const {
    return !s.is_followed && std::ranges::none_of(s.table_services, [this](ServiceNum service) {
      const auto found = has_hooks_.find(service);
      return found != has_hooks_.end() && found->second;
    });
  }

 private:
  std::map<ServiceNum, bool> has_hooks_;  // of each table service
};

}  // namespace raftcs::server
