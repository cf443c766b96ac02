// notify.hpp: reports a daemon's state to systemd: sd_notify(3).
//
// The protocol is too small to justify libsystemd and its half dozen dependencies.
#pragma once

#include <string>

namespace tools {

// Sends e.g. "READY=1" to the socket in NOTIFY_SOCKET; nothing happens when there is none. "", or a
// sentence that says why it cannot be reached: the service manager will give up on us.
std::string notify_service_manager(const std::string& state);

}  // namespace tools
