// reload.cpp: see reload.hpp.
#include "daemon/server/reload.hpp"

#include <exception>
#include <utility>

#include "daemon/server/log.hpp"
#include "raftcs_plugin.h"

namespace tools {

void Reload::add(std::string what, std::function<std::string()> read) {
  parts_.push_back({std::move(what), std::move(read)});
}

void Reload::run() const {
  if (parts_.empty()) log_line(RAFTCS_LOG_INFO, "SIGHUP: there is nothing to reload");
  for (const Part& part : parts_) {
    try {
      const std::string said = part.read();
      log_line(RAFTCS_LOG_INFO,
               "SIGHUP: " + part.what + ": " + (said.empty() ? "nothing has changed" : said));
    } catch (const std::exception& error) {
      log_line(RAFTCS_LOG_ERROR,
               "SIGHUP: " + part.what + " could not be reloaded: " + std::string(error.what()));
    }
  }
}

}  // namespace tools
