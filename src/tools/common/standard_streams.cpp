// standard_streams.cpp: see standard_streams.hpp.
#include "tools/common/standard_streams.hpp"

#include <fcntl.h>
#include <unistd.h>

namespace tools {

void occupy_standard_streams() {
  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; ++fd)
    if (::fcntl(fd, F_GETFD) < 0)
      (void)::open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);  // gets this number
}

}  // namespace tools
