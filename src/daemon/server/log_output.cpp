// log_output.cpp: see log_output.hpp.
#include "daemon/server/log_output.hpp"

#include <limits.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace tools {

namespace {

constexpr int kPatienceMs = 200;  // a reader that is only slow takes a line in that time

}  // namespace

// Whether a pipe can take PIPE_BUF bytes at once. A file always has room.
bool LogOutput::waits_for_room(int wait_ms) const {
  pollfd fd{fd_, POLLOUT, 0};
  return poll(&fd, 1, wait_ms) != 0 || errno == EINTR;
}

bool LogOutput::write(std::string_view line) {
  bool ends_line = is_broken_;  // terminates an earlier partial line
  while (!line.empty()) {
    if (!waits_for_room(is_stuck_ ? 0 : kPatienceMs)) {
      is_stuck_ = true;
      return false;
    }
    const std::string_view part = ends_line ? "\n" : line.substr(0, PIPE_BUF);
    const ssize_t written = ::write(fd_, part.data(), part.size());
    if (written < 0 && errno != EINTR && errno != EAGAIN) return true;  // nobody will ever read it
    if (written <= 0) continue;
    if (!ends_line) line.remove_prefix(static_cast<size_t>(written));
    ends_line = false;
    is_broken_ = !line.empty();
  }
  is_stuck_ = false;
  return true;
}

}  // namespace tools
