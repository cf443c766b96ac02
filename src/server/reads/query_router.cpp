// query_router.cpp: see query_router.hpp.
#include "server/reads/query_router.hpp"

#include <algorithm>

#include "server/admission/service_budgets.hpp"
#include "server/sessions/missing_service.hpp"

namespace raftcs::server {

void QueryRouter::route(Connection& c, const wire::Query& m, const Bytes& user, Mono now) {
  ++node_.counters.queries;
  QueryItem item;
  item.conn = c.id;
  item.channel = m.channel;
  item.correlation = m.correlation;
  item.payload = m.payload;
  item.user = user;
  item.min_index = m.min_index;
  item.watch = m.watch;
  if (m.watch.id == 0) item.deadline = Deadline::after(m.watch.wait_ms, now).at;
  if (auto it = c.channels.find(m.channel); it != c.channels.end()) item.session = it->second->num;
  if (!m.cluster.is_zero() && m.cluster != node_.identity.cluster)
    return replies_.refuse(item, RAFTCS_ERR_WRONG_CLUSTER, 0,
                           "the minimum index belongs to another cluster");
  // Either the locally applied state is fresh enough, or a majority must confirm a read index
  // first.
  const bool is_fresh = is_fresh_enough(m);
  const bool asks_leader =
      !is_fresh && m.channel == 0 && !node_.serving() && node_.may_read_as_follower();
  const bool has_state = !node_.has(Trouble::failed) && !node_.identity.witness;
  if (!((is_fresh || asks_leader) && has_state) && !node_.serving())
    return replies_.refuse(item, node_.view.leader ? RAFTCS_ERR_NOT_LEADER : RAFTCS_ERR_NO_LEADER);
  // This server has lost the binding. Unless it says so, the client considers its session healthy.
  if (m.channel != 0 && !item.session && node_.serving()) {
    sessions_.table.on(c, m.channel);
    return;
  }
  if (!node_.standstill().is_ok()) return replies_.refuse(item, replies_.redirect_status());
  auto service = node_.services.find(m.service);
  if (service == node_.services.end() && node_.is_creating_service(m.service))
    return refuse(item, Refusal::creating_service, kRetrySoonMs);
  // It may exist at the read index.
  const bool is_there = service != node_.services.end() || asks_leader;
  if (!is_there && (!knows_services() || awaits_bootstrap(node_, m.service)))
    return replies_.refuse(item, RAFTCS_ERR_NO_LEADER);
  if (!is_there)
    return replies_.refuse(item, RAFTCS_ERR_NOT_FOUND, 0,
                           missing_service_text(node_, sessions_.table, m.service));
  if (service != node_.services.end() && node_.has_diverged_replica(service->second.num))
    return replies_.refuse(item, replies_.redirect_status());
  if (m.payload.size() > node_.options.payload_bytes_max) {
    ++node_.counters.too_large;
    return replies_.refuse(item, RAFTCS_ERR_TOO_LARGE, 0, too_large_text(node_, m.payload.size()));
  }
  if (service != node_.services.end() && (service->second.tables || service->second.apart))
    item.budget = service->second.num;
  if (const Decision decision = admit(item, now); !decision.accepted()) {
    const ServiceNum num = service != node_.services.end() ? service->second.num : ServiceNum();
    sessions_.meter.was_refused(decision.verdict, num, {now, item.deadline});
    return refuse(item, refusal_of_query(decision.verdict), decision.retry_after_ms);
  }
  item.since = now;
  item.may_move = m.may_move || m.channel != 0;
  item.skips_clock =
      !is_fresh && service != node_.services.end() &&
      !(node_.uses_time_of_day && service->second.has(rsm::ServiceCapabilities::kTimeOfDay)) &&
      (!service->second.tables ||
       tables_.ignores_time(service->second.num, method_of(m.payload.view())));
  // A decoupled service has one queue for all sessions, so the greedy ones must be shed first.
  if (item.budget && service->second.apart && item.deadline != Mono::never() &&
      sessions_.admission.service_queries().is_modest(item.budget, asker_of(item)))
    item.deadline = item.deadline + kReplyMarginNs / 2;
  if (asks_leader) return rounds_.ask_leader(std::move(item), m.service, now);
  item.service = service->second.num;
  if (is_fresh)
    node_.out.apply.push_back(ApplyQueries{{std::move(item)}});
  else
    rounds_.add(std::move(item));
}

// Services with a queue of their own shed their late queries there.
Decision QueryRouter::admit(const QueryItem& item, Mono now) {
  Admission& admission = sessions_.admission;
  TimeBudget& shared = sessions_.budgets.shared;
  const DurationNs target_ns = node_.options.queue_delay_ns;
  if (!item.budget && !shared.is_nearly_idle(target_ns) &&
      !shared.admits({now, item.deadline}, admission.queries_of(asker_of(item)), target_ns))
    return admission.query_is_delayed();
  const Decision decision = admission.query(asker_of(item), item.payload.size(), now, item.budget);
  if (decision.accepted() && !item.budget) ++shared.queries;
  return decision;
}

void QueryRouter::refuse(const QueryItem& item, Refusal why, uint64_t retry_after_ms) {
  const RefusalInfo info = describe_refusal(why);
  replies_.refuse(item, info.status, retry_after_ms, info.text);
}

bool QueryRouter::is_fresh_enough(const wire::Query& m) const {
  if (!m.has_bounds()) return m.consistency == wire::Consistency::stale;
  const auto age_ms = static_cast<DurationNs>(std::min<uint64_t>(m.max_age_ms, UINT32_MAX));
  const Freshness& freshness = rounds_.freshness;
  return freshness.holds({age_ms * kNsPerMs, m.min_index}, freshness.clock(node_.now));
}

// A restarted node applies nothing until a leader sends the commit index. Until it has caught up, a
// service that it does not know may still exist.
bool QueryRouter::knows_services() const {
  const Index begun_with = std::min(log_at_start_, node_.raft.last_index());
  return node_.applied >= std::max({node_.snapshot_index, begun_with, node_.raft.commit_index()});
}

}  // namespace raftcs::server
