// fork.hpp: descriptors that a child of the application must not keep.
//
// A child that is forked without exec would hold the node's ports, connections and directory lock,
// also after the node has crashed. In the child, an inert descriptor takes the place of each, so
// that the number stays valid for whoever closes it later.
//
// Threads: any.
#pragma once

namespace raftcs::sys {

void close_in_children(int fd);
// Call this before closing a file, which the application might reopen under the same number. A
// socket cannot be reopened, and needs no such call.
void inherit_in_children(int fd);

}  // namespace raftcs::sys
