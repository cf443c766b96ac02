// page.hpp: the status page: leader, members, services and plots of the last minutes.
#pragma once

#include <string>

#include "server/monitor/history.hpp"
#include "server/monitor/probes.hpp"
#include "server/monitor/surroundings.hpp"

namespace raftcs::server {

// The page is the same for every node. It fetches /state and needs no other file.
std::string page_html();
std::string page_json(const Facts& facts, const Probe& ready, const History& history,
                      const Surroundings& around = {});

}  // namespace raftcs::server
