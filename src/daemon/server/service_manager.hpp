// service_manager.hpp: systemd notifications and journal detection: see sd-daemon(3).
#pragma once

#include <string>

namespace tools {

// Sends e.g. "READY=1", and logs a failure.
void tell_service_manager(const std::string& state);

// Returns whether stderr goes to the systemd journal, which accepts a level and adds timestamps.
bool logs_to_journal();

}  // namespace tools
