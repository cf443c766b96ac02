// interrupt.hpp: stops long-running commands gracefully on SIGINT, SIGTERM or terminal hangup.
#pragma once

namespace tools {

// From now on SIGINT, SIGTERM and SIGHUP set the flag; with `once` the same one again ends the
// process.
void catch_interrupts(bool once = false);
bool interrupted();
// From now on these signals end the process at once, with the exit code 0.
void exit_on_interrupts();

}  // namespace tools
