// service_manager.cpp: see service_manager.hpp.
#include "daemon/server/service_manager.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cstdlib>

#include "daemon/server/log.hpp"
#include "raftcs_plugin.h"
#include "tools/common/notify.hpp"

namespace tools {

void tell_service_manager(const std::string& state) {
  const std::string problem = notify_service_manager(state);
  if (!problem.empty()) log_line(RAFTCS_LOG_WARNING, problem);
}

bool logs_to_journal() {
  const char* stream = std::getenv("JOURNAL_STREAM");
  struct stat err{};
  return stream != nullptr && fstat(STDERR_FILENO, &err) == 0 &&
         std::to_string(err.st_dev) + ":" + std::to_string(err.st_ino) == stream;
}

}  // namespace tools
