// local_node.cpp: the node's side of queries on callers' threads (query_board.hpp).
#include "server/node_impl.hpp"
#include "server/reads/local_view.hpp"

namespace raftcs::server {
namespace {

void update_service_view(ServiceNum num, const TableService* hosted, LocalView* view) {
  if (hosted == nullptr || hosted->code() == nullptr || hosted->code()->for_callers == nullptr ||
      hosted->is_importing()) {
    view->services.erase(num);
    return;
  }
  const auto [at, is_new] = view->services.try_emplace(num);
  LocalView::Service& service = at->second;
  if (is_new) {
    view->numbers[hosted->name()] = service.num = num;
    service.limits = hosted->limits();
    service.aliases = hosted->aliases();
  }
  service.tables = hosted->applied();
  service.code = hosted->code()->for_callers;
  service.clock_offset_ms = hosted->clock_offset_ms();
}

}  // namespace

void Node::local_news(const LocalNews& news, Mono now) {
  NodeState& node = impl_->node_;
  Sessions& sessions = impl_->sessions_;
  node.set_now(Owner<Node>(), now);
  for (const LocalNews::Tally& tally : news.tallies) {
    node.counters.queries += tally.count;
    sessions.admission.count_queries(tally.count);
    const DurationNs mean_ns = tally.total_ns / static_cast<DurationNs>(tally.count);
    sessions.meter.ended({tally.service, Mono{now.ns - mean_ns}, tally.method}, tally.ending,
                         tables::kNoCaller, tally.count);
    sessions.usage.count_without_worker(
        {.service = tally.service, .kind = tables::RunKind::query, .method = tally.method.view()},
        {.calls = tally.count,
         .failed = tally.ending.outcome == CallOutcome::failed ? tally.count : 0,
         .run_ns = tally.run_ns,
         .wait_ns = static_cast<double>(tally.total_ns - tally.run_ns)});
  }
  sessions.meter.flush();
  node.counters.lease_reads += news.lease_reads;
  for (const LocalNews::Failure& failure : news.failures)
    impl_->services_.table_services.log_failure(failure.service, failure.reason);
  if (news.ticket != 0) impl_->reads_.rounds.want_read_index(news.ticket, news.wants_time, now);
}

// In place, so that an iteration allocates nothing for it.
void Node::update_view(LocalView* view) const {
  const NodeState& node = impl_->node_;
  const ReadRounds& reads = impl_->reads_.rounds;
  // A rate limit is kept for each connection, so only the usual way can apply it.
  const bool may_read = node.can_take_part() && node.standstill().is_ok() && !node.is_restoring() &&
                        !node.has(Trouble::quarantined) && node.options.queries_per_second_max == 0;
  const TableServices& hosted = impl_->services_.table_services;
  if (!may_read || view->name_changes != hosted.name_changes()) {
    view->services.clear();
    view->numbers.clear();
    view->name_changes.reset();
  }
  if (view->name_changes) {
    for (const auto& [num, state] : hosted.awake())
      update_service_view(num, hosted.find(num), view);
  } else if (may_read) {
    view->name_changes = hosted.name_changes();
    for (const auto& [name, info] : node.services)
      update_service_view(info.num, hosted.find(info.num), view);
  }
  view->granted = reads.tickets.granted();
  view->refused = reads.tickets.refused();
  if (view->services.empty()) return;
  view->access = node.access.list();
  view->cluster_level = node.cluster_level;
  view->result_bytes_max = node.wire_limits.payload_bytes_max;
  view->is_serving = node.serving();
  view->applied = node.applied;
  view->fresh_as_of = reads.freshness.as_of();
  // A follower may already have shown a committed entry that is not applied here.
  const bool is_current = view->is_serving && node.applied >= node.raft.commit_index();
  view->linearizable_until = is_current ? node.raft.lease().renew_at : Mono();
  view->applied_time = node.applied_time;
}

SessionNum Node::session_of(const Uuid& id) {
  const Session* session = impl_->sessions_.table.find_id(id);
  return session != nullptr ? session->num : SessionNum();
}

}  // namespace raftcs::server
