// thread_error.hpp: the message for a thread that cannot start.
#pragma once

#include <string>
#include <system_error>

namespace raftcs::sys {

inline std::string no_thread_text(const std::system_error& error) {
  return "cannot start a thread: " + error.code().message() +
         "; raise the node's limit of threads (TasksMax, pids.max or ulimit -u)";
}

}  // namespace raftcs::sys
