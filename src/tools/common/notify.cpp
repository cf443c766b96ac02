// notify.cpp: see notify.hpp.
#include "tools/common/notify.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>

namespace tools {

std::string notify_service_manager(const std::string& state) {
  const char* path = std::getenv("NOTIFY_SOCKET");
  if (path == nullptr || *path == '\0') return "";
  const size_t len = std::strlen(path);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  bool sent = false;
  errno = ENAMETOOLONG;
  if (len < sizeof address.sun_path) {
    std::memcpy(static_cast<char*>(address.sun_path), path, len);
    if (*path == '@') address.sun_path[0] = '\0';  // the abstract socket namespace
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + len);
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    sent = sendto(fd, state.data(), state.size(), MSG_NOSIGNAL,
                  reinterpret_cast<const sockaddr*>(&address), size) >= 0;
    if (fd >= 0) close(fd);
  }
  if (sent) return "";
  return std::string("cannot notify the service manager at ") + path + ": " + std::strerror(errno);
}

}  // namespace tools
