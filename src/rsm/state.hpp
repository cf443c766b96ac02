// state.hpp: all that one Machine replicates, as one value that restore can swap.
#pragma once

#include <algorithm>
#include <memory>
#include <set>
#include <vector>

#include "rsm/hash.hpp"
#include "rsm/machine.hpp"
#include "rsm/idempotency_keys.hpp"
#include "rsm/services.hpp"
#include "rsm/sessions.hpp"
#include "rsm/table_quota.hpp"

namespace raftcs::rsm {

struct State {
  // Limits decide who is refused, so they are state: given at index 0, carried by snapshots,
  // and the first thing in the hash, so that nodes with different ones are found out.
  Limits limits;
  SessionTable sessions;
  std::vector<std::shared_ptr<Service>> services;  // by number; those that were dropped lack
  uint64_t services_made = 0;                      // the highest number that was ever given
  uint64_t service_changes = 0;                    // that dropped or renamed one
  uint32_t level = 1;                              // of operations (ops.hpp)
  bool alone = false;    // of one service apart: it hears of some entries only
  bool replays = false;  // for tools: each command has a reply at its entry (Machine::replay)
  Index applied;
  Term term;
  LogTime time;
  uint64_t ops_hash = 0;     // over operations and replies, in order
  uint64_t pushes_hash = 0;  // over pushes, in order; apart, so that grouping does not show
  uint64_t pushes_dropped = 0;
  uint64_t reply_bytes = 0;  // in the caches of all sessions
  Names names;
  TableQuota table_quota;

  // Not replicated. They keep idle table services from slowing the others, and may name dropped
  // ones.
  std::set<ServiceNum> changed_tables;    // since they were last pinned
  std::set<ServiceNum> untrimmed_tables;  // Store::trim() may have work
  std::vector<Service*> without_tables;   // in the order of `services`

  // Call after each change of `services`.
  void index_services() {
    without_tables.clear();
    for (const auto& each : services)
      if (!each->has_tables) without_tables.push_back(each.get());
  }
  void note_all_tables_changed() {
    for (const auto& each : services)
      if (each->has_tables) changed_tables.insert(each->num);
  }

  // What follows from the sessions, after a restore.
  void count_bytes() {
    sessions.for_each([this](const Session& session) {
      reply_bytes += session.replies.bytes();
      for (size_t i = 0; i < session.pushes.size(); ++i)
        if (Service* from = service(session.pushes[i].service))
          from->push_bytes += session.pushes[i].payload.size();
    });
  }
  std::vector<std::shared_ptr<Service>>::const_iterator place_of(ServiceNum num) const {
    const auto at =
        std::lower_bound(services.begin(), services.end(), num,
                         [](const auto& service, ServiceNum n) { return service->num < n; });
    return at != services.end() && (*at)->num == num ? at : services.end();
  }
  Service* service(ServiceNum num) const {
    // Where none was dropped, each is at its number.
    if (num.value - 1 < services.size() && services[num.value - 1]->num == num)
      return services[num.value - 1].get();
    const auto at = place_of(num);
    return at == services.end() ? nullptr : at->get();
  }
};

inline uint64_t hash_of(const Limits& l) {
  uint64_t h = mix(1, l.replies_max);
  h = mix(h, l.reply_bytes_max);
  h = mix(h, l.pushes_max);
  h = mix(h, l.push_bytes_max);
  return mix(h, l.sessions_max);
}

}  // namespace raftcs::rsm
