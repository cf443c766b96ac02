// thread_error.hpp: the message for a thread that cannot start.
#pragma once

#include <string>
#include <system_error>

namespace raftcs::sys {

// Processes count against the same limit.
constexpr const char* kThreadLimitAdvice =
    "; raise the node's limit of threads (TasksMax, pids.max or ulimit -u)";

inline std::string no_thread_text(const std::system_error& error) {
  return "cannot start a thread: " + error.code().message() + kThreadLimitAdvice;
}

}  // namespace raftcs::sys
