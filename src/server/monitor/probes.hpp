// probes.hpp: is the node alive, and is it ready?
//
// Live: its loop turns, and it can do its part; a restart would make nothing better. A lost
// majority, a full disk and a state machine that stands leave it alive. Ready: it leads and serves,
// or follows a leader.
#pragma once

#include <string>

#include "server/monitor/facts.hpp"

namespace raftcs::server {

enum class Phase : uint8_t { starting, running, stopped };

struct Probe {
  bool good = false;
  std::string reason;  // a sentence without its end
};

Probe is_live(Phase phase, const Facts& facts, Mono now);
Probe is_ready(Phase phase, const Facts& facts, Mono now);
// The node is ready, and its replica of the service is running and healthy.
Probe is_service_ready(Phase phase, const Facts& facts, std::string_view name, Mono now);

}  // namespace raftcs::server
