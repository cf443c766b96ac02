// service_manager.cpp: see service_manager.hpp.
#include "server/services/service_manager.hpp"

#include <nlohmann/json.hpp>
#include <utility>

#include "base/earliest.hpp"

namespace raftcs::server {

ServiceManager::ServiceManager(NodeState& node, Clients& clients, Sessions& sessions,
                               Handover& handover)
    : offers(node),
      catalog(node, clients, sessions.proposals, offers),
      upgrades(node, clients, sessions.proposals, offers),
      levels(node, clients, sessions.proposals, offers),
      changes(node, clients, sessions.proposals),
      replicas(node, sessions.proposals),
      skips(node, clients, replicas),
      transfers(node, replicas),
      lists(node, clients, sessions.table, offers),
      statuses(node, clients),
      leaders_plugins(node, offers, replicas),
      table_services(node, clients, sessions, handover),
      deployments(node, clients, table_services),
      quota(node, clients, sessions.proposals, offers, table_services),
      keys(node, clients, sessions.proposals),
      plugin_advice(node, catalog, table_services),
      node_(node),
      sessions_(sessions) {
  offers.plugin_of = [this](const std::string& type) { return leaders_plugins.plugin_of(type); };
  offers.vote_on = [this](const std::string& text) -> std::optional<wire::TypeOffer> {
    if (text == kMemoryOffer) return quota.offer();
    return leaders_plugins.vote_on(text);
  };
  catalog.describe_plugin = [this](PluginFile* plugin) { table_services.describe(plugin); };
  lists.service_facts = [this] { return facts(node_.now); };
}

void ServiceManager::restored(const Restored& state) {
  changes.restored(state);
  levels.restored(state.level);
  quota.restored(state.table_quota);
  catalog.restored(state.sessions);
}

void ServiceManager::applied(ApplyDone& done, Mono now) {
  const rsm::ApplyOutput& output = done.output;
  for (const auto& created : output.services_created) catalog.created(created);
  for (const auto& raised : output.versions_raised)
    upgrades.raised(raised);  // compares with the previous version
  changes.update_table(output);
  catalog.sessions_changed(output);
  if (done.restored || !output.services_created.empty() || !output.versions_raised.empty())
    leaders_plugins.look();
  for (const auto& raised : output.levels_raised) levels.raised(raised);
  for (const auto& renamed : output.services_renamed) changes.renamed(renamed);
  for (const auto& set : output.reply_modes_set) changes.reply_mode_set(set);
  for (const auto& dropped : output.services_dropped) changes.dropped(dropped);
  for (const auto& measured : done.measured) changes.measured(measured);
  replicas.applied(done);
  table_services.applied(done);
  quota.applied(output, done.session_bytes);
  keys.applied(output);
  transfers.backlog_changed(now);
  if (done.snapshot) replicas.snapshot_begins(done.snapshot_bases);
  if (output.ticks > 0) sessions_.timers.ticked();
  inline_wishes_ = {done.next_timer, done.wants_presence};
  reply(done.queries);
  for (const auto& listed : done.listed) lists.listed(listed);
  for (ServicesTried& tried : done.services_tried) catalog.tried(std::move(tried));
  for (OffersFound& found : done.offers_found) offers.found(std::move(found), now);
}

void ServiceManager::executed(ServiceNum service, ServiceDone&& done, Mono now) {
  replicas.executed(service, done);
  transfers.worked(service, done, now);
  for (ServicesTried& tried : done.services_tried) catalog.tried(std::move(tried));
  reply(done.queries);
  want_timers(now);
}

// The timers of table services need no Tick, only the logging of time that a pending timer causes.
void ServiceManager::want_timers(Mono now) {
  Wishes all = replicas.with(inline_wishes_);
  if (table_services.have_timers())
    all.next_timer = std::min(all.next_timer, LogTime::never() + -1);
  sessions_.timers.want(all, !table_services.empty(), now);
}

void ServiceManager::reply(std::vector<QueryDone>& queries) {
  std::vector<rsm::Reply> replies = replicas.early().take_replies();
  sessions_.replies.answer_commands(replies);
  statuses.take_results(queries);
  sessions_.replies.answer_queries(queries);
}

void ServiceManager::began_serving() {
  levels.began_serving();
  replicas.began_serving();
  table_services.began_serving();
  quota.members_changed();
  catalog.try_first();
}

void ServiceManager::tick(Mono now) {
  if (now >= offers.next()) offers.tick(now);
  if (now >= levels.next()) levels.tick();
  if (now >= quota.next()) quota.tick();
  if (now >= plugin_advice.next()) plugin_advice.tick();
  if (now >= upgrades.next()) upgrades.tick();
  if (now >= catalog.next()) catalog.tick();
  if (now >= replicas.next()) replicas.tick();
  if (now >= skips.next()) skips.tick(now);
  if (now >= leaders_plugins.next()) leaders_plugins.tick();
  if (now >= transfers.next()) transfers.tick(now);
}

Mono ServiceManager::next() const {
  return earliest(offers.next(), levels.next(), catalog.next(), replicas.next(), skips.next(),
                  leaders_plugins.next(), transfers.next(), table_services.next(), quota.next(),
                  plugin_advice.next(), upgrades.next());
}

std::vector<ServiceFacts> ServiceManager::facts(Mono now) const {
  std::map<std::string, DurationNs> inline_ns;
  if (node_.environment.calls != nullptr) inline_ns = node_.environment.calls->spent();
  std::map<ServiceNum, FilesFacts> files = transfers.facts(now);
  std::vector<ServiceFacts> all;
  for (const auto& [name, info] : node_.services) {
    ServiceFacts& one = all.emplace_back(ServiceFacts{name, info.type});
    one.files = std::move(files[info.num]);
    one.busy_ns = inline_ns[name];
    if (const ServiceReplica* replica = replicas.find(info.num)) {
      one.phase = replica->phase();
      one.lag_entries = replica->backlog().lag();
      one.size_bytes = replica->checkpoints().latest().base.size() + replica->backlog().bytes() +
                       one.files.bytes;
      one.busy_ns += replica->busy_ns();
      if (node_.service_faults.contains(info.num)) one.fault = node_.service_faults.at(info.num);
      continue;
    }
    if (const TableService* tables = table_services.find(info.num)) {
      one.busy_ns += tables->busy_ns();
      one.size_bytes = tables->bytes();
      one.memory_bytes = tables->applied()->resident_bytes();
      one.code = tables->code_facts();
      one.timers = tables->timer_facts();
      one.indexes = tables->index_facts();
      one.watches = tables->watch_facts();
      if (!tables->has_code())
        one.phase = tables->is_loading() ? ReplicaPhase::restoring : ReplicaPhase::halted;
      if (const ServiceFault* fault = node_.fault_or_warning(info.num)) one.fault = *fault;
    }
    one.lag_entries = std::max(node_.raft.commit_index(), node_.applied) - node_.applied;
    if (node_.is_restoring()) one.phase = ReplicaPhase::restoring;
    if (node_.has(Trouble::halted)) one.phase = ReplicaPhase::halted;
    if (node_.has(Trouble::quarantined)) one.phase = ReplicaPhase::diverged;
  }
  return all;
}

nlohmann::json service_json(const ServiceFacts& service) {
  nlohmann::json one{{"name", service.name},
                     {"type", service.type},
                     {"phase", text_of(service.phase)},
                     {"lag", service.lag_entries}};
  if (service.size_bytes) one["size_bytes"] = *service.size_bytes;
  if (service.memory_bytes) one["memory_bytes"] = *service.memory_bytes;
  if (service.code)
    one["code"] = {{"deployment", service.code->deployment},
                   {"active", service.code->active},
                   {"running", service.code->running},
                   {"state", service.code->state},
                   {"protected", service.code->is_protected},
                   {"survives_restart", service.code->survives_restart}};
  if (service.timers)
    one["timers"] = {{"count", service.timers->count},
                     {"lateness_ms", service.timers->lateness_ms},
                     {"paused", service.timers->are_paused}};
  for (const IndexFacts& index : service.indexes)
    one["indexes"].push_back({{"name", index.name},
                              {"state", index.state},
                              {"declared_by", index.declared_by},
                              {"rows_done", index.rows_done},
                              {"rows", index.rows}});
  if (service.watches)
    one["watches"] = {{"watchers", service.watches->watchers},
                      {"calls", service.watches->calls},
                      {"runs", service.watches->runs}};
  if (service.fault)
    one["fault"] = {{"code", text_of(service.fault->code)},
                    {"entry", service.fault->entry.value},
                    {"text", service.fault->status.text()}};
  for (const FilesCopy& copy : service.files.copies)
    one["transfers"].push_back({{copy.is_given ? "to" : "from", copy.member.value},
                                {"bytes", copy.bytes_all},
                                {"done", copy.bytes_done}});
  return one;
}

}  // namespace raftcs::server
