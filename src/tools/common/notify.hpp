// notify.hpp: reports a daemon's state to systemd: sd_notify(3).
//
// The protocol is too small to justify libsystemd and its half dozen dependencies.
#pragma once

#include <string>

namespace tools {

// Sends e.g. "READY=1" to the socket in NOTIFY_SOCKET, if that is set. Returns "", or why the
// socket is unreachable, in which case the service manager will time out.
std::string notify_service_manager(const std::string& state);

}  // namespace tools
