// prometheus.hpp: renders metrics in Prometheus text exposition format 0.0.4.
//
// Invariant: a series exists from startup, or from the creation of its service, table or method
// row (metering/call_meter.hpp). Labels never hold sessions, keys or addresses.
#pragma once

#include <string>

#include "server/monitor/facts.hpp"
#include "server/monitor/surroundings.hpp"

namespace raftcs::server {

std::string prometheus_text(const Facts& facts, const Surroundings& around);

}  // namespace raftcs::server
