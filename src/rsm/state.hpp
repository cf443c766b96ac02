// state.hpp: all that one Machine replicates, as one value that restore can swap.
#pragma once

#include <algorithm>
#include <memory>
#include <optional>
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
  uint64_t push_bytes = 0;   // undelivered, to all sessions
  Names names;
  TableQuota table_quota;
  std::optional<TimeOfDay> time_of_day;  // none until a service needs it

  // Not replicated. They keep idle table services from slowing the others, and may name dropped
  // ones.
  std::set<ServiceNum> changed_tables;    // since they were last pinned
  std::set<ServiceNum> untrimmed_tables;  // Store::trim() may have work
  std::vector<Service*> without_tables;   // in the order of `services`
  std::vector<Service*> inline_services;  // those of them that are not decoupled
  // The decoupled services that have work from this entry or open commands, sorted. The others are
  // visited only from `visit_all_at` on, when the tick of one may be due.
  std::vector<ServiceNum> busy_decoupled;
  LogTime visit_all_at{};

  BacklogStore* backlog_store = nullptr;  // not replicated; may be null

  // A decoupled service's own machine is only given the time if the service has asked for it.
  bool gets_time_of_day(const Service& service) const {
    return time_of_day && (alone || (service.capabilities &&
                                     service.capabilities->has(ServiceCapabilities::kTimeOfDay)));
  }
  int64_t unix_ms(const Service& service, LogTime at) const {
    return gets_time_of_day(service) ? time_of_day->unix_ms(at) : 0;
  }

  // `more` keys are about to be added before that one.
  bool has_room_for_key(ServiceNum num, uint64_t more = 0) const {
    constexpr uint64_t kSmallKeyBytes = 52;
    const uint64_t bytes_max = table_quota.budget.key_bytes;
    if (bytes_max == 0)
      return names.count() + more < limits.names_max && names.bytes() < limits.name_bytes_max;
    const uint64_t kept_free_bytes = names.store.bytes_of(num) / kKeyBytesPerFreeByte;
    return names.bytes() + more * kSmallKeyBytes + kept_free_bytes < bytes_max;
  }
  uint64_t all_reply_bytes_max() const {
    const uint64_t bytes_max = table_quota.budget.reply_bytes;
    return bytes_max != 0 ? bytes_max : limits.all_reply_bytes_max;
  }
  bool is_within_allowance(uint64_t session_reply_bytes) const {
    return level >= kLevelIdleReplies && session_reply_bytes < kReplyAllowanceBytes;
  }
  // What the service may still push to a session that has so many bytes. Under a budget they count
  // twice, so that a session which does not read leaves room for the others.
  uint64_t push_room_bytes(const Service& from, uint64_t session_bytes) const {
    const uint64_t budget = table_quota.budget.push_bytes;
    const uint64_t bytes_max = budget != 0 ? budget : limits.service_push_bytes_max;
    return bytes_max - std::min(bytes_max, from.push_bytes + (budget != 0 ? session_bytes : 0));
  }

  // Call after each change of `services`.
  void index_services() {
    without_tables.clear();
    for (const auto& each : services)
      if (!each->has_tables) without_tables.push_back(each.get());
    inline_services = without_tables;
    std::erase_if(inline_services, [](const Service* each) { return each->apart != nullptr; });
    visit_all_at = {};
  }
  void note_busy(ServiceNum num) {
    const auto at = std::ranges::lower_bound(busy_decoupled, num);
    if (at == busy_decoupled.end() || *at != num) busy_decoupled.insert(at, num);
  }
  void note_all_tables_changed() {
    for (const auto& each : services)
      if (each->has_tables) changed_tables.insert(each->num);
  }

  // What follows from the sessions, after a restore.
  void count_bytes() {
    sessions.for_each([this](const Session& session) {
      reply_bytes += session.replies.bytes();
      push_bytes += session.push_bytes;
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
