// probes.cpp: see probes.hpp.
#include "server/monitor/probes.hpp"

namespace raftcs::server {
namespace {

constexpr DurationNs kStandsAfterNs = 10 * kNsPerSecond;  // the loop iterates many times a second

}  // namespace

Probe is_live(Phase phase, const Facts& f, Mono now) {
  if (phase == Phase::starting) return {true, "starting: the log is being read"};
  if (phase == Phase::stopped) return {false, "the server has stopped"};
  if (f.needs_restart) return {false, "is out of service until it is restarted: " + f.health};
  if (now - f.at >= kStandsAfterNs)
    return {false, "the event loop has been stalled for " +
                       std::to_string((now - f.at) / kNsPerSecond) + " s"};
  return {true, "live"};
}

Probe has_started(Phase phase, const Facts& f, Mono now) {
  if (phase != Phase::running) return {false, is_live(phase, f, now).reason};
  if (!f.has_loaded_files)
    return {false, "a plugin file has not loaded; see the log, or run 'raftcs plugin list'"};
  if (!f.has_awaited_replay) return {false, "starting: the log is being replayed"};
  for (const ServiceFacts& service : f.services) {
    if (!service.code || !service.code->running.empty()) continue;
    const std::string_view state = service.code->state;
    if (state == "loading") return {false, "service '" + service.name + "' is loading its code"};
    if (state == "held" && service.fault && !service.fault->is_warning())
      return {false, "the code of service '" + service.name + "' is held; run 'raftcs status'"};
  }
  return {true, "has loaded its plugin files"};
}

Probe is_ready(Phase phase, const Facts& f, Mono now) {
  if (const Probe live = is_live(phase, f, now); phase != Phase::running || !live.good)
    return {false, live.reason};
  if (f.is_draining) return {false, "draining or stopping"};
  if (!f.unready.empty()) return {false, f.unready};
  const std::string progress =
      "applied " + to_string(f.applied) + " of " + to_string(f.commit) + " entries";
  if (f.role == raft::Role::leader) {
    if (!f.has_quorum) return {false, "leads, but reaches no majority of the voters"};
    return f.is_serving ? Probe{true, "leads and serves"} : Probe{false, "leads soon: " + progress};
  }
  if (!f.leader) return {false, "no leader is known"};
  if (!f.is_caught_up) return {false, "follows node " + to_string(f.leader) + ": " + progress};
  return {true, "follows node " + to_string(f.leader)};
}

Probe is_service_ready(Phase phase, const Facts& f, std::string_view name, Mono now) {
  if (Probe node = is_ready(phase, f, now); !node.good) return node;
  for (const ServiceFacts& service : f.services) {
    if (service.name != name) continue;
    if (service.fault && !service.fault->is_warning() &&
        service.fault->code != FaultCode::checkpoint_failed &&
        service.fault->code != FaultCode::engine_corrupt)
      return {false, service.fault->status.text()};
    return {service.phase == ReplicaPhase::running, text_of(service.phase)};
  }
  return {false, "this node has no service of that name"};
}

}  // namespace raftcs::server
