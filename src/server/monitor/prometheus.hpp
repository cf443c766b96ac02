// prometheus.hpp: renders metrics in Prometheus text exposition format 0.0.4.
//
// Invariant: every series exists from startup and never disappears. Label values are members or
// constants, never sessions, keys, services or addresses.
#pragma once

#include <string>

#include "server/monitor/facts.hpp"
#include "sys/process_stats.hpp"

namespace raftcs::server {

// What is not the core's to know.
struct Surroundings {
  sys::ProcessStats process;
  uint64_t disk_free_bytes = 0;
  bool is_live = false, is_ready = false;
};

std::string prometheus_text(const Facts& facts, const Surroundings& around);

}  // namespace raftcs::server
