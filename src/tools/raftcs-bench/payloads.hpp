// payloads.hpp: the operations of a workload, made before anything is measured.
#pragma once

#include <string>
#include <vector>

#include "tools/raftcs-bench/workload.hpp"

namespace tools {

struct Payloads {
  std::string service;
  bool is_command = true;
  std::vector<std::string> preload;  // commands that make the data, in this order
  std::vector<std::string> all;      // one of them at random each time
};

Payloads payloads_of(const std::string& kind, const Data& data);

}  // namespace tools
