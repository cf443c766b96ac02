// job.hpp: keeps work going while the shell has stopped its job.
//
// After Ctrl-Z a shell shows its prompt once its child has stopped, with all its threads. What must
// not stop, such as a session that holds a lock, is therefore done by a child of that child.
#pragma once

namespace tools {

// Call it before starting any thread. It returns in a child, which dies with this process. This
// process only stops and continues for the shell, forwards signals, and exits as the child does.
// Ctrl-Z reaches the child as well, until it ignores SIGTSTP.
void fork_behind_shell_job();

}  // namespace tools
