// engines.cpp: see engines.hpp.
#include "server/services/engines.hpp"

#include <algorithm>

#include "server/core/admin_json.hpp"
#include "server/services/services.hpp"

namespace raftcs::server {

std::string engine_replicas_json(const NodeState& node, const Replicas& replicas,
                                 const std::string& type) {
  std::string version;
  if (node.environment.list_plugins)
    for (const PluginFile& file : node.environment.list_plugins())
      if (version.empty() && std::ranges::count(file.types, type) > 0) version = file.version;
  nlohmann::json services = nlohmann::json::object();
  for (const auto& [name, info] : node.services) {
    const ServiceReplica* replica = replicas.find(info.num);
    if (info.type != type || replica == nullptr) continue;
    const Backlog& backlog = replica->backlog();
    nlohmann::json& one = services[name];
    one = {{"engine", plugin::library_of({version, UINT32_MAX}, info.apply_version)},
           {"phase", text_of(replica->phase())},
           {"checkpoint_index", replica->checkpoints().latest().at.value},
           {"replay_index", backlog.last_command_before(backlog.last().next()).value}};
    if (const auto fault = replica->fault())
      one["fault"] = {{"code", text_of(fault->code)},
                      {"entry", fault->entry.value},
                      {"text", fault->status.text()}};
    if (const Index at = replica->engine_changed_at())
      one["change"] = {{"index", at.value},
                       {"engine", engine_of(replica->engines().back(), info.apply_version)},
                       {"applied", backlog.applied() >= at},
                       {"confirmed", !replica->is_changing_engine()}};
  }
  return text_of(nlohmann::json{
      {"plugin", version}, {"applied", node.applied.value}, {"services", std::move(services)}});
}

Status propose_engine_change(const NodeState& node, const Replicas& replicas, Proposals& proposals,
                             const nlohmann::json& args) {
  RCS_ASSIGN(service, service_named(node, text_arg(args, "name")));
  const ServiceReplica* replica = replicas.find(service.num);
  const std::string version = text_arg(args, "plugin");
  if (replica == nullptr || !replica->uses_engine())
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "'" + service.name + "' is not a decoupled service with an engine"};
  if (!plugin::names_library(version) || !plugin::has_fingerprint(version))
    return {RAFTCS_ERR_INVALID_ARGUMENT,
            "the new plugin's version must name an engine and its fingerprint: use a later file"};
  if (replica->engine_changed_at() && replica->engines().back().plugin == version)
    return Status::ok();
  if (replica->is_changing_engine())
    return {RAFTCS_ERR_BAD_STATE,
            "a move to another engine is in progress. To cancel it: raftcs service skip " +
                service.name + " " + to_string(replica->engine_changed_at())};
  if (replica->engines().size() >= rsm::kEngineChangesMax)
    return {RAFTCS_ERR_RESOURCE_LIMIT,
            "the service has changed its engine too often: restore a backup under the new one"};
  if (!flag_arg(args, "dry_run"))
    proposals.add_alone(rsm::ChangeEngine{service.num, service.apply_version, version});
  return Status::ok();
}

}  // namespace raftcs::server
