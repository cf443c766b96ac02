// local_node.cpp: the node's side of queries on callers' threads (query_board.hpp).
#include "server/local_view.hpp"
#include "server/node_impl.hpp"

namespace raftcs::server {

void Node::local_news(const LocalNews& news, Mono now) {
  NodeState& node = impl_->node_;
  Sessions& sessions = impl_->sessions_;
  node.set_now(Owner<Node>(), now);
  for (const LocalNews::Tally& tally : news.tallies) {
    node.counters.queries += tally.count;
    sessions.admission.count_queries(tally.count);
    const DurationNs mean_ns = tally.total_ns / static_cast<DurationNs>(tally.count);
    sessions.requests.meter.ended({tally.service, Mono{now.ns - mean_ns}, tally.method},
                                  tally.ending, tally.count);
  }
  sessions.requests.meter.flush();
  for (const LocalNews::Failure& failure : news.failures)
    impl_->services_.table_services.log_failure(failure.service, failure.reason);
  if (news.ticket != 0) sessions.requests.want_read_index(news.ticket, now);
}

// In place, so that an iteration allocates nothing for it.
void Node::update_view(LocalView* view) const {
  const NodeState& node = impl_->node_;
  const Requests& requests = impl_->sessions_.requests;
  // A rate limit is kept for each connection, so only the usual way can apply it.
  const bool may_read = node.can_take_part() && node.standstill().is_ok() && !node.is_restoring() &&
                        node.options.queries_per_second_max == 0;
  size_t count = 0;
  for (const auto& [name, info] : node.services) {
    const TableService* hosted =
        may_read && info.tables ? impl_->services_.table_services.find(info.num) : nullptr;
    if (hosted == nullptr || hosted->code() == nullptr || hosted->code()->for_callers == nullptr ||
        hosted->is_importing() || node.has_diverged_replica(info.num))
      continue;
    if (count == view->services.size()) view->services.emplace_back();
    LocalView::Service& service = view->services[count++];
    service.name = name;
    service.num = info.num;
    service.tables = hosted->applied();
    service.code = hosted->code()->for_callers;
    service.limits = hosted->limits();
    service.aliases = hosted->aliases();
    service.clock_offset_ms = hosted->clock_offset_ms();
  }
  view->services.resize(count);
  view->granted = requests.tickets.granted();
  view->refused = requests.tickets.refused();
  if (count == 0) return;
  view->access = node.access.list();
  view->cluster_level = node.cluster_level;
  view->result_bytes_max = node.wire_limits.payload_bytes_max;
  view->is_serving = node.serving();
  view->applied = node.applied;
  view->fresh_as_of = requests.freshness.as_of();
  view->applied_time = node.applied_time;
}

SessionNum Node::session_of(const Uuid& id) {
  const Session* session = impl_->sessions_.table.find_id(id);
  return session != nullptr ? session->num : SessionNum();
}

}  // namespace raftcs::server
