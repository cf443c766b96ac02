// engines.hpp: the administration verbs that move a service to another engine
// (core/engine_plan.hpp).
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "server/decoupled/replicas.hpp"

namespace raftcs::server {

// The verb engine_replicas.
std::string engine_replicas_json(const NodeState& node, const Replicas& replicas,
                                 const std::string& type);

// The verb engine_change. Only proposes: engine_replicas shows the outcome. Requires: serving.
Status propose_engine_change(const NodeState& node, const Replicas& replicas, Proposals& proposals,
                             const nlohmann::json& args);

}  // namespace raftcs::server
