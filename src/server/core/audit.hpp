// audit.hpp: the audit log. Each mutating administration verb is logged with its caller once its
// outcome is known.
//
// Threads: none.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/result.hpp"

namespace raftcs::server {

class Audit {
 public:
  // `who` is the name of the caller's key, or empty if authentication is off. `args` is JSON.
  uint64_t begin(const std::string& who, const std::string& verb, const std::string& args);
  std::string end(uint64_t id, const Status& outcome);  // returns the line to log

 private:
  std::map<uint64_t, std::string> asked_;  // not answered yet, oldest first
  uint64_t last_ = 0;
};

}  // namespace raftcs::server
