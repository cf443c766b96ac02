// probes.hpp: liveness and readiness probes.
//
// Live: the event loop runs and the node can participate, so a restart would not help. Quorum loss,
// a full disk and a stalled state machine do not affect liveness. Ready: the node is a serving
// leader or follows a leader.
#pragma once

#include <string>

#include "server/monitor/facts.hpp"

namespace raftcs::server {

enum class Phase : uint8_t { starting, running, stopped };

struct Probe {
  bool good = false;
  std::string reason;  // a sentence without its final full stop
};

Probe is_live(Phase phase, const Facts& facts, Mono now);
// The node has loaded its plugin files once. That needs neither a quorum nor an activation.
Probe has_started(Phase phase, const Facts& facts, Mono now);
Probe is_ready(Phase phase, const Facts& facts, Mono now);
// The node is ready, and its replica of the service is running and healthy.
Probe is_service_ready(Phase phase, const Facts& facts, std::string_view name, Mono now);

}  // namespace raftcs::server
