// end_on_signal.cpp: see end_on_signal.hpp.
#include "daemon/server/end_on_signal.hpp"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>

#include "daemon/server/log.hpp"
#include "raftcs_plugin.h"
#include "tools/common/api.hpp"

namespace tools {

EndOnSignal::EndOnSignal(int signals) {
  if (pipe2(end_, O_CLOEXEC) != 0)
    throw Failure(kFailed, std::string("cannot create a pipe: ") + strerror(errno));
  thread_ = std::thread([signals, ended = end_[0]] {
    pollfd fds[2] = {{signals, POLLIN, 0}, {ended, POLLIN | POLLHUP, 0}};
    while (poll(fds, 2, -1) < 0 && errno == EINTR) {
    }
    if (fds[1].revents != 0 || (fds[0].revents & POLLIN) == 0) return;
    log_line(RAFTCS_LOG_INFO, "stopped before it had started");
    std::fflush(nullptr);
    _exit(kDone);
  });
}

EndOnSignal::~EndOnSignal() {
  close(end_[1]);
  thread_.join();
  close(end_[0]);
}

}  // namespace tools
