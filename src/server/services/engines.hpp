// engines.hpp: the administration verbs behind 'raftcs sql upgrade-engine' (core/engine_plan.hpp).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "server/services/replicas.hpp"

namespace raftcs::server {

// The verb sql_replicas.
std::string sql_replicas_json(const NodeState& node, const Replicas& replicas);

// The verb sql_engine_change. Only proposes: sql_replicas shows the outcome. Requires: serving.
Status propose_engine_change(const NodeState& node, const Replicas& replicas, Proposals& proposals,
                             const nlohmann::json& args);

}  // namespace raftcs::server
