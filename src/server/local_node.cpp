// local_node.cpp: the node's side of queries on callers' threads (query_board.hpp), and of the
// program's watches of tables (change_watches.hpp).
#include "base/mutant.hpp"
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

raftcs_status_t status_for_reads(const NodeState& node, const ServiceReplica& replica) {
  if (RCS_MUTANT("DR-04") && replica.phase() == ReplicaPhase::diverged && replica.shared())
    return RAFTCS_OK;
  if (const std::optional<ServiceFault> fault = replica.fault()) {
    const bool is_repairable =
        fault->code == FaultCode::files_in_transfer || (fault->needs_files() && !node.is_alone());
    return is_repairable ? RAFTCS_ERR_BUSY : RAFTCS_ERR_PLUGIN_FAILED;
  }
  // During a replay, a stale read would go back in time.
  const bool is_running = replica.phase() == ReplicaPhase::running || RCS_MUTANT("DR-03-replay");
  return is_running && replica.shared() != nullptr ? RAFTCS_OK : RAFTCS_ERR_BUSY;
}

void update_engine_view(const NodeState& node, Replicas& replicas, EngineView* engine) {
  const ServiceReplica* replica = replicas.find(engine->num);
  engine->status = replica != nullptr ? status_for_reads(node, *replica) : RAFTCS_ERR_BUSY;
  if (engine->status != RAFTCS_OK) return engine->instance.reset();
  if (engine->instance != replica->shared()) engine->instance = replica->shared();
  if (engine->fence == nullptr) engine->fence = replicas.read_fence(engine->num);
  const Backlog::Item* const waiting = replica->backlog().next();
  engine->lag.reset();
  // Another member may have shown the time of any entry up to `executed`, also of other services.
  if (waiting != nullptr) engine->lag = {waiting->entry.index.prev(), waiting->entry.time};
  engine->logged = replica->logged_replies();
}

void list_engines(const NodeState& node, EnginesView* view) {
  view->services_revision = node.services_revision;
  auto before = std::exchange(view->engines, {});
  view->other_services.clear();
  for (const auto& [name, info] : node.services) {
    const auto known = before.find(name);
    if (!info.apart || !node.environment.readable_types.contains(info.type))
      view->other_services.insert(name);
    else if (known != before.end() && known->second.num == info.num)
      view->engines.insert(before.extract(known));
    else
      view->engines.emplace(name, EngineView{info.num, info.type});
  }
  view->names.clear();
  for (const auto& [name, engine] : view->engines) view->names[engine.num] = name;
}

void update_changed_engines(const NodeState& node, Replicas& replicas, EnginesView* view) {
  const uint64_t seen = std::exchange(view->replicas_revision, replicas.totals().revision());
  const std::pair facts(replicas.has_joined(), node.is_alone());
  if (view->services_revision != node.services_revision ||
      facts != std::pair(view->has_joined, view->is_alone)) {
    std::tie(view->has_joined, view->is_alone) = facts;
    list_engines(node, view);
    for (auto& [name, engine] : view->engines) update_engine_view(node, replicas, &engine);
    ++view->revision;
  } else if (seen != view->replicas_revision) {
    for (const ServiceNum service : replicas.totals().changed_since(seen))
      if (const auto name = view->names.find(service); name != view->names.end())
        update_engine_view(node, replicas, &view->engines.at(name->second));
    ++view->revision;
  }
}

raftcs_status_t status_for_reads(const NodeState& node) {
  if (node.finished) return RAFTCS_ERR_CLOSED;
  if (node.has(Trouble::failed)) return RAFTCS_ERR_IO;
  if (node.has(Trouble::quarantined) || !node.standstill().is_ok()) return RAFTCS_ERR_PLUGIN_FAILED;
  return node.is_restoring() ? RAFTCS_ERR_BUSY : RAFTCS_OK;
}

// A follower cannot tell whether a new cluster is still going to create its first services.
bool knows_services(const NodeState& node) {
  if (node.serving()) return node.first_services.empty() && node.initial_decoupled.empty();
  return node.view.leader && !node.leads() && node.applied >= node.raft.commit_index() &&
         (node.services_made != 0 || !node.options.auto_services);
}

void update_engines(const NodeState& node, const Freshness& freshness, Replicas& replicas,
                    EnginesView* view) {
  update_changed_engines(node, replicas, view);
  view->status = status_for_reads(node);
  view->knows_services = knows_services(node);
  view->applied = node.applied;
  view->applied_time = node.applied_time;
  view->committed = node.raft.commit_index();
  view->may_read_time = node.uses_time_of_day || !view->knows_services;
  const bool may_use_lease = node.serving() && !node.awaits_time_of_day();
  view->lease_until = may_use_lease ? node.raft.lease().renew_at : Mono();
  view->fresh_as_of = freshness.as_of();
  view->fresh = freshness.index();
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
  for (const ServiceNum service : news.failed_reads) {
    std::vector<QueryDone> failed(1);
    failed[0].item.service = service;
    failed[0].result.status = {RAFTCS_ERR_PLUGIN_FAILED, "a direct read has failed"};
    impl_->directory_checks_.queried(failed, now);
  }
  for (const ServiceNum service : news.orphaned_reads)
    impl_->services_.replicas.instance_released(service);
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
  view->granted_index = reads.tickets.granted_index();
  if (!node.environment.readable_types.empty())
    update_engines(node, reads.freshness, impl_->services_.replicas, &view->direct);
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

NamedService Node::Impl::named_service(const std::string& name) const {
  using Kind = NamedService::Kind;
  if (status_for_reads(node_) != RAFTCS_OK) return {Kind::unreadable};
  const auto found = node_.services.find(name);
  if (found == node_.services.end())
    return {knows_services(node_) ? Kind::missing : Kind::not_known};
  const ServiceNum num = found->second.num;
  if (!found->second.tables) return {Kind::deterministic, num};
  const TableService* hosted = services_.table_services.find(num);
  if (hosted != nullptr && hosted->is_importing()) return {Kind::missing};
  if (hosted == nullptr || hosted->is_loading()) return {Kind::unreadable};
  NamedService service{Kind::tables, num, hosted->applied().get()};
  if (const MemberCode::Code& code = hosted->member_code().running())
    service.code = {code, &code->definition};
  return service;
}

NamedService Node::named_service(const std::string& name) const {
  return impl_->named_service(name);
}

void Node::watch_tables(std::shared_ptr<ChangeReader> reader, const ChangeFilter& filter) {
  impl_->change_watches_.add(std::move(reader), filter, impl_->node_.raft.commit_index());
}

void Node::unwatch_tables(const ChangeReader* reader) { impl_->change_watches_.remove(reader); }

void Node::report_changes() {
  if (!impl_->change_watches_.empty()) impl_->change_watches_.report(impl_->node_.applied);
}

SessionNum Node::session_of(const Uuid& id) {
  const Session* session = impl_->sessions_.table.find_id(id);
  return session != nullptr ? session->num : SessionNum();
}

}  // namespace raftcs::server
