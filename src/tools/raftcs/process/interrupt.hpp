// interrupt.hpp: stops long-running commands gracefully on SIGINT, SIGTERM or terminal hangup.
#pragma once

namespace tools {

// From now on SIGINT, SIGTERM and SIGHUP set the flag; with `once` the same one again ends the
// process.
void catch_interrupts(bool once = false);
bool interrupted();

}  // namespace tools
