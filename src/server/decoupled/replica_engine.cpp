// replica_engine.cpp: the part of ServiceReplica that follows a change of the engine
// (core/engine_plan.hpp).
#include <algorithm>

#include "server/decoupled/service_replica.hpp"

namespace raftcs::server {

EnginePlan ServiceReplica::engine_plan() const {
  EnginePlan plan{engines_, checkpoints_.latest().at, {}};
  for (const rsm::EngineChange& change : engines_)
    if (!plan.barrier && backlog_.last_command_before(change.at)) plan.barrier = change.at;
  plan.writer = context_.leaders_plugins[writer_key(service_)];
  return plan;
}

// Requests a checkpoint before the change, for the new engine to start from, and one after it, so
// that indexes are rebuilt only once.
void ServiceReplica::request_engine_checkpoint() {
  const Index needed =
      instance_.barrier ? backlog_.last_command_before(instance_.barrier) : engine_changed_at();
  if (needed > checkpoints_.latest().at && backlog_.applied() >= needed) checkpoints_.request();
}

void ServiceReplica::pass_engine_barrier() {
  if (instance_.barrier && !backlog_.last_command_before(instance_.barrier)) restart();
}

// Only a node snapshot makes those checkpoints survive a crash.
bool ServiceReplica::engine_needs_snapshot() const {
  return phase() != ReplicaPhase::fetching_files &&
         checkpoints_.in_snapshot() < std::min(checkpoints_.latest().at, engine_changed_at());
}

Index ServiceReplica::checkpoint_to_fetch() const {
  const Index own = checkpoints_.latest().at, change = engine_changed_at();
  if (own >= change || !has_engine(context_.plugin_file(type_).version, engines_.back()))
    return own;
  if (const Index command = backlog_.last_command_before(change)) return command;
  return phase() == ReplicaPhase::fetching_files ? own : change;  // its own one is unusable
}

// A command that enters the log now would need the old engine, which may be uninstalled.
bool ServiceReplica::awaits_engine() const {
  if (is_changing_engine()) return true;
  if (phase() == ReplicaPhase::running) return false;
  if (const auto found = fault()) return found->code == FaultCode::engine_mismatch;
  return uses_engine() && checkpoints_.latest().at && !executed_to_;  // not checked yet
}

}  // namespace raftcs::server
