// admin.cpp: the verbs of docs/extend/administration.md, JSON in, JSON out. What they do is in the
// parts.
#include <algorithm>
#include <iterator>

#include "raft/membership.hpp"
#include "server/core/admin_arguments.hpp"
#include "server/core/admin_json.hpp"
#include "server/core/library_record.hpp"
#include "server/memory/memory_advice.hpp"
#include "server/core/resource_limit.hpp"
#include "server/node_impl.hpp"
#include "server/server.hpp"
#include "server/services/engines.hpp"

namespace raftcs::server {
namespace {

using nlohmann::json;

// A 64-bit number as 16 digits: many readers of JSON keep only 53 bits of a number.
std::string hex_digits(uint64_t n) {
  std::string digits(16, '0');
  for (size_t i = 16; i-- > 0; n >>= 4) digits[i] = "0123456789abcdef"[n & 0xf];
  return digits;
}

// Refusals by class and reason.
json refusals_json(const Admission& admission, const Counters& counters, uint64_t permission) {
  auto of = [](const Admission::Counts& counts) {
    json j = json::object();
    for (size_t v = 1; v < kVerdicts; ++v) j[verdict_name(static_cast<Verdict>(v))] = counts[v];
    return j;
  };
  return {{"commands", of(admission.command_counts())},
          {"queries", of(admission.query_counts())},
          {"sessions", of(admission.session_counts())},
          {"late", counters.calls_shed},
          {"sessions_limit", counters.sessions_limit},
          {"too_large", counters.too_large},
          {"no_space", counters.no_space},
          {"admin", counters.admin_busy},
          {"connections", counters.connections_refused},
          {"keys", counters.keys_refused},
          {"permission", permission}};
}

json trouble_json(const TroubleKind& kind, const Status& why) {
  json one{{"kind", kind.name}, {"level", static_cast<int>(kind.severity)}, {"text", why.text()}};
  if (is_out_of_memory(why)) one["out_of_memory"] = true;
  if (is_resource_limit(why)) one["resource_limit"] = true;
  return one;
}

// Distinguishes the faults of one kind that have different remedies. Null: there is no such code.
const char* cause_of_trouble(Trouble trouble, const Status& why, const Standing& standing) {
  if (trouble == Trouble::standing) return standing.has_other_disk() ? "other_disk" : nullptr;
  if (trouble != Trouble::halted) return nullptr;
  switch (why.code()) {
    case RAFTCS_ERR_PLUGIN_LOAD:
    case RAFTCS_ERR_PLUGIN_ABI:
      return "plugin_unavailable";
    case RAFTCS_ERR_PLUGIN_FAILED:
      return "plugin_failed";
    case RAFTCS_ERR_VERSION_MISMATCH:
      return "version_mismatch";
    default:
      return nullptr;
  }
}

// All that is wrong, the worst last; `health` is the text of that one.
json troubles_json(const NodeState& node, const Standing& standing,
                   const std::string& leaking_service) {
  json list = json::array();
  for (size_t i = 0; i < kTroubles; ++i) {
    const auto trouble = static_cast<Trouble>(i);
    if (!node.has(trouble) || (trouble == Trouble::failed && node.is_duplicate())) continue;
    const TroubleKind& kind = kind_of(trouble);
    if (trouble != Trouble::service && trouble != Trouble::table_service) {
      list.push_back(trouble_json(kind, node.why(trouble)));
      if (const char* cause = cause_of_trouble(trouble, node.why(trouble), standing))
        list.back()["cause"] = cause;
      if (trouble == Trouble::low_memory && !leaking_service.empty())
        list.back().update({{"service", leaking_service}, {"code", "worker_memory"}});
      continue;
    }
    for (const auto& [name, service] : node.services)
      if (const ServiceFault* fault = node.fault_or_warning(service.num);
          fault != nullptr && fault->is_warning() == (trouble == Trouble::table_service))
        list.emplace_back(trouble_json(kind, fault->status))
            .update({{"service", name}, {"code", text_of(fault->code)}});
  }
  return list;
}

json files_json(const FilesFacts& files) {
  json j{{"bytes", files.bytes},   {"changed_bytes", files.changed_bytes},
         {"hits", files.hits},     {"misses", files.misses},
         {"merges", files.merges}, {"copies", json::array()}};
  j["pause_us"] = files.pause_ns / 1000;
  if (files.merge_bytes > 0)
    j["merge"] = {{"bytes", files.merge_bytes}, {"done", files.merged_bytes}};
  for (const FilesCopy& copy : files.copies)
    j["copies"].push_back({{copy.is_given ? "to" : "from", copy.member.value},
                           {"bytes", copy.bytes_all},
                           {"done", copy.bytes_done}});
  return j;
}

// Members that do not lead say nothing to one another until they have to elect.
json unconnected_json(const NodeState& node) {
  json all = json::array();
  if (!node.environment.unconnected_peers) return all;
  for (const net::UnconnectedPeer& peer : node.environment.unconnected_peers())
    if (raft::find_member(node.raft.membership(), peer.id) != nullptr)
      all.push_back({{"id", peer.id.value},
                     {"for_ms", std::max<DurationNs>(node.now - peer.since, 0) / kNsPerMs},
                     {"why", peer.why}});
  return all;
}

}  // namespace

void Node::Impl::admin(const AdminOrigin& asker, const std::string& name,
                       const std::string& args_json, Mono now) {
  // `cluster`: the leader, once a new cluster has its first services. A verb that names a service
  // gets BUSY meanwhile instead.
  enum class Needs { nothing, data, leader, cluster };
  struct Verb {
    const char* name;
    Needs needs;
    bool only_looks;
    void (*run)(Impl& node, const AdminOrigin& origin, const json& args, Mono now);
    bool told = true;  // in the log, if it does not only look
  };
  static constexpr auto change_engine = [](Impl& n, const AdminOrigin& from, const json& with,
                                           Mono) {
    const Status proposed =
        propose_engine_change(n.node_, n.services_.replicas, n.sessions_.proposals, with);
    n.clients_.answer(from, proposed, "{}");
  };
  static constexpr Verb kVerbs[] = {
      {"status", Needs::nothing, true,
       [](Impl& n, auto& from, auto&, Mono) {
         n.clients_.answer(from, Status::ok(), n.status_json());
       }},
      {"members", Needs::nothing, true,
       [](Impl& n, auto& from, auto&, Mono) {
         n.clients_.answer(from, Status::ok(), n.members_.changes.members_json());
       }},
      {"member_status", Needs::nothing, true,
       [](Impl& n, auto& from, auto&, Mono) {
         n.clients_.answer(from, Status::ok(), text_of(n.members_.changes.to_json()));
       }},
      {"plugins", Needs::data, true,
       [](Impl& n, auto& from, auto&, Mono) { n.services_.catalog.list_plugins(from); }},
      {"sessions", Needs::data, true,
       [](Impl& n, auto& from, auto& with, Mono) {
         n.services_.lists.ask(from, ApplyList::What::sessions, with);
       }},
      // It names callers, so it needs the same role as "sessions".
      {"usage", Needs::data, true,
       [](Impl& n, auto& from, auto& with, Mono) {
         const Result<std::string> report = n.sessions_.usage.report(text_arg(with, "name"));
         n.clients_.answer(from, report.status(), report ? *report : std::string());
       }},
      {"services", Needs::data, true,
       [](Impl& n, auto& from, auto& with, Mono) {
         n.services_.lists.ask(from, ApplyList::What::services, with);
       }},
      {"snapshot", Needs::data, false,
       [](Impl& n, auto& from, auto& with, Mono at) {
         // A backup names the argument. It may run unattended, so it accepts nothing.
         if (!with.contains("checkpoint")) n.code_changes_.accept();
         if (!with.contains("checkpoint") || flag_arg(with, "checkpoint"))
           n.checkpoints_.asked(from, with.contains("checkpoint"), at);
         else
           n.upkeep_.snapshots.asked(from, at);
         n.maybe_snapshot(at);
       }},
      // A backup holds all data, and the proofs of the sessions: to look is not enough.
      {"backup", Needs::data, false,
       [](Impl& n, auto& from, auto& with, Mono) {
         n.upkeep_.backups.begin(from, with, n.services_.replicas);
       }},
      {"backup_read", Needs::data, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.upkeep_.backups.read(from, with); }, false},
      {"service_files", Needs::data, false,
       [](Impl& n, auto& from, auto& with, Mono) {
         n.upkeep_.backups.list_files(from, with, n.services_.replicas);
       }},
      {"service_files_read", Needs::data, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.upkeep_.backups.read_files(from, with); },
       false},
      {"log_read", Needs::data, false,
       [](Impl& n, auto& from, auto& with, Mono at) { n.upkeep_.backups.read_log(from, with, at); },
       false},
      {"log_timestamp", Needs::leader, false,
       [](Impl& n, auto& from, auto&, Mono at) { n.upkeep_.backups.log_timestamp(from, at); },
       false},
      {"drain", Needs::nothing, false,
       [](Impl& n, auto& from, auto& with, Mono at) {
         n.leadership_.transfer.drain(from, !with.contains("on") || flag_arg(with, "on"), at);
       }},
      {"reseed", Needs::data, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.upkeep_.reseeding.mark(from, with); }},
      {"reseed_plan", Needs::leader, true,
       [](Impl& n, auto& from, auto& with, Mono) { n.upkeep_.reseeding.plan(from, with); }},
      {"transfer", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono at) {
         n.leadership_.transfer.asked(from, with, at);
       }},
      {"leader_lease", Needs::cluster, false,
       [](Impl& n, auto& from, auto& with, Mono at) { n.members_.lease.set(from, with, at); }},
      {"member_change", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono at) { n.members_.changes.change(from, with, at); }},
      {"service_import", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) {
         const rsm::ExportedService exported{
             .id = number_arg(with, "id"),
             .head = number_arg(with, "head"),
             .next_session = SessionNum(number_arg(with, "next_session"))};
         n.services_.catalog.create(from, text_arg(with, "name"), text_arg(with, "type"), exported);
       }},
      {"service_create", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) {
         n.services_.catalog.create(from, text_arg(with, "name"), text_arg(with, "type"));
       }},
      {"service_skip", Needs::data, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.catalog.skip(from, with); }},
      {"service_refuse", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.skips.request(from, with); }},
      {"service_drop", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.changes.drop(from, with); }},
      {"service_rename", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.changes.rename(from, with); }},
      {"service_set", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) {
         n.services_.changes.set_reply_mode(from, with);
       }},
      {"service_keys", Needs::leader, true,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.keys.show(from, with); }},
      {"service_keys_set", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.keys.set(from, with); }},
      {"service_status", Needs::data, true,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.statuses.ask(from, with); }},
      {"engine_replicas", Needs::data, true,
       [](Impl& n, auto& from, auto& with, Mono) {
         n.clients_.answer(
             from, Status::ok(),
             engine_replicas_json(n.node_, n.services_.replicas, text_arg(with, "type")));
       }},
      {rsm::legacy::kReplicasVerb, Needs::data, true,
       [](Impl& n, auto& from, auto&, Mono) {
         n.clients_.answer(
             from, Status::ok(),
             engine_replicas_json(n.node_, n.services_.replicas, rsm::legacy::kEngineType));
       }},
      {"engine_change", Needs::cluster, false, change_engine},
      {rsm::legacy::kEngineChangeVerb, Needs::cluster, false, change_engine},
      {"table_quota", Needs::cluster, true,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.quota.show(from, with); }},
      {"table_quota_set", Needs::cluster, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.quota.set(from, with); }},
      {"deployments", Needs::leader, true,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.deployments.list(from, with); }},
      {"deployment_accept", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.deployments.accept(from, with); }},
      {"level_raise", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.levels.raise(from, with); }},
      {"service_upgrade", Needs::leader, false,
       [](Impl& n, auto& from, auto& with, Mono) { n.services_.upgrades.upgrade(from, with); }},
  };
  node_.set_now(Owner<Node>(), now);
  bool has_fraction = false;
  const json args = parse_arguments(args_json, &has_fraction);
  if (args.is_discarded() || !args.is_object())
    return clients_.answer(asker,
                           {RAFTCS_ERR_INVALID_ARGUMENT, "the arguments must be a JSON object"});
  if (has_fraction)
    return clients_.answer(
        asker, {RAFTCS_ERR_INVALID_ARGUMENT, "numeric arguments must be integers"});
  const auto* verb = std::find_if(std::begin(kVerbs), std::end(kVerbs),
                                  [&](const Verb& each) { return name == each.name; });
  if (verb == std::end(kVerbs))
    return clients_.answer(
        asker, {RAFTCS_ERR_UNSUPPORTED, "this server does not know the verb '" + name + "'"});
  // Of the verbs that only look, this one can also issue and revoke permits.
  const bool only_looks =
      verb->only_looks && (name != "reseed_plan" || Reseeding::only_plans(args));
  const Connection* conn = asker.local ? nullptr : clients_.find(asker.conn);
  const CurveKey key = conn == nullptr ? CurveKey() : conn->key;
  if (!asker.local)
    if (const Status allowed = node_.access.to_administer(key, name, only_looks);
        !allowed.is_ok())
      return clients_.answer(asker, allowed);
  if (const Status checked = check_admin_arguments(name, args); !checked.is_ok())
    return clients_.answer(asker, checked);
  if (verb->needs >= Needs::leader && !node_.serving())
    return clients_.answer(asker, {RAFTCS_ERR_NOT_LEADER, "this server is not the leader"},
                           asker.local ? kNeedsLeaderJson : "");
  if (verb->needs == Needs::data && node_.identity.witness)  // who names no server asks the leader
    return clients_.answer(asker, {RAFTCS_ERR_NOT_LEADER,
                                   "member " + to_string(node_.identity.node) +
                                       " is a witness: it votes and has no data. Ask another one"});
  AdminOrigin origin = asker;
  if (!only_looks && verb->told)
    origin.audit = clients_.audit.begin(asker.local ? "this process" : node_.access.name_of(key),
                                        name, text_of(args));
  if (!node_.is_creating_services() || verb->needs != Needs::cluster)
    return verb->run(*this, origin, args, now);
  early_admin_calls_.add(origin, [this, verb, args](const AdminOrigin& from, Mono at) {
    verb->run(*this, from, args, at);
  });
}

void Node::Impl::run_early_admin_calls(Mono now) {
  if (early_admin_calls_.empty() || !node_.serving() || node_.is_creating_services()) return;
  for (const auto& [origin, run] : early_admin_calls_.take_all()) run(origin, now);
}

std::string Node::Impl::status_json() const {
  raft::NodeStatus s = node_.raft.status();
  json members = json::array(), peers = json::array(), services = json::array();
  const SessionFacts load = sessions_.facts();
  json clocks = json::array();
  for (const raft::Member& m : node_.raft.membership().members) {
    if (node_.is_duplicate()) break;  // tools would go on to the original's members
    members.push_back(member_json(m));
    if (const int64_t ahead_ms = members_.clocks.ahead_ms(m.id); ahead_ms != 0)
      clocks.push_back({{"id", m.id.value}, {"ahead_ms", ahead_ms}});
  }
  for (const raft::PeerProgress& p : s.peers)
    peers.push_back({{"id", p.id.value},
                     {"match", p.match.value},
                     {"next", p.next.value},
                     {"active", p.recently_active},
                     {"snapshotting", p.snapshotting},
                     {"snapshots", p.snapshots_begun},
                     {"inflight", p.inflight},
                     {"store_us", leadership_.latency.typical_ns(p.id) / 1'000},
                     {"silent_ms", members_.absences.silent_ns(p.id, node_.now) / kNsPerMs}});
  for (const ServiceFacts& service : services_.facts(node_.now)) {
    const rsm::ServiceInfo& info = node_.services.at(service.name);
    json& one = services.emplace_back(service_json(service));
    one["version"] = info.apply_version;
    const bool lags = service.lag_entries > 0 || service.phase != ReplicaPhase::running;
    if (lags && services_.replicas.find(info.num) != nullptr) one["behind"] = true;
    // Time passes in the service only with its entries, so `explain` subtracts this from a lease.
    if (const ServiceReplica* replica = services_.replicas.find(info.num);
        replica != nullptr && info.has(rsm::ServiceCapabilities::kOwnSessions) &&
        replica->backlog().last_at() != Mono())
      one["idle_ms"] = (node_.now - replica->backlog().last_at()) / kNsPerMs;
    if (service.files.is_any()) one["files"] = files_json(service.files);
  }
  json j{{"id", node_.identity.node.value},
         {"version", node_.options.version},
         {"version_commit", node_.options.version_commit},
         {"cluster", node_.identity.cluster.hex()},
         {"incarnation", node_.identity.incarnation.hex()},
         {"role", role_text(node_.view.role)},
         {"term", node_.view.term.value},
         {"leader", node_.view.leader.value},
         {"standing", members_.standing.name()},
         {"witness", node_.identity.witness},
         {"member_change", members_.changes.to_json()},
         {"lease", members_.lease.to_json()},
         {"leader_address", node_.leader_hint().client_address},
         {"client_address", node_.own.client_address},
         {"relayed_connections", relays_.carrier.count()},
         {"peer_address", node_.own.peer_address},
         {"serving", node_.serving()},
         {"quorum",
          node_.leads() ? node_.raft.has_quorum_contact(node_.now) : node_.view.leader != NodeId()},
         {"draining", node_.is_draining() || node_.stopping},
         {"commit", s.commit.value},
         {"applied", node_.applied.value},
         {"first_index", s.first.value},
         {"last_index", s.last.value},
         {"last_term", s.last_term.value},
         {"durable_index", s.durable.value},
         {"snapshot_index", s.snapshot.value},
         {"store_us", leadership_.latency.typical_ns(node_.identity.node) / 1'000},
         {"log_bytes", node_.raft.log_bytes_after(Index())},
         {"log_memory_bytes", node_.raft.log_memory_bytes()},
         {"log_file_bytes", log_file_bytes_},
         {"members", members},
         {"peers", peers},
         {"unconnected", unconnected_json(node_)},
         {"clocks", clocks},
         {"services", services},
         {"level", node_.cluster_level},
         {"level_max", rsm::kLevelMax},
         {"sessions", sessions_.table.size()},
         {"connections", clients_.count()},
         {"state_hash", {{"index", node_.applied.value}, {"hash", hex_digits(state_hash_)}}},
         {"divergence", upkeep_.comparison.to_json()},
         {"scrub", upkeep_.scrubbing.to_json()},
         {"reseed", upkeep_.reseeding.is_marked()},
         {"health", node_.health.is_ok() ? "ok" : node_.health.text()},
         {"health_level", static_cast<int>(severity_of(node_))},
         {"troubles", troubles_json(node_, members_.standing, upkeep_.memory.blamed_service())},
         {"limits", {{"sessions", node_.options.sessions_max}}},
         {"load",
          {{"commands_inflight", load.commands_inflight},
           {"commands_budget", load.commands_budget},
           {"queries_inflight", load.queries_inflight},
           {"queries_budget", load.queries_budget}}},
         {"counters",
          {{"requests", node_.counters.requests},
           {"queries", node_.counters.queries},
           {"replies", node_.counters.replies},
           {"pushes", node_.counters.pushes},
           {"pushes_dropped", node_.counters.pushes_dropped},
           {"push_resets", node_.counters.push_resets},
           {"ticks", node_.counters.ticks},
           {"entries_applied", node_.counters.entries_applied},
           {"entries_read", node_.counters.entries_read},
           {"refused", refusals_json(sessions_.admission, node_.counters, node_.access.refused())},
           {"sessions_expired", node_.counters.sessions_expired},
           {"malformed_client_frames", node_.counters.malformed_client},
           {"malformed_peer_frames", node_.counters.malformed_peer},
           {"foreign_peer_frames", node_.counters.foreign_peer},
           {"dropped_frames", node_.counters.dropped_frames},
           {"relayed_bytes", node_.counters.relayed_bytes}}}};
  if (!node_.identity.witness) j["table_quota"] = services_.quota.to_json();
  if (json unused = services_.plugin_advice.to_json(); !unused.empty())
    j["unused_plugins"] = std::move(unused);
  if (node_.leads() && raft::find_witness(node_.raft.membership()) != nullptr)
    j["minority_may_fail"] = s.minority_may_fail;
  return text_of(j);
}

}  // namespace raftcs::server
