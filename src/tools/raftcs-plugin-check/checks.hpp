// checks.hpp: what a state machine type must survive before it is trusted with a cluster.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "instance.hpp"
#include "raftcs_plugin.h"

namespace plugin_check {

struct Options {
  uint64_t seed = 1;
  uint32_t commands = 2000;
  std::vector<std::pair<std::string, std::string>> capabilities = {{"kind", "check"}};
  std::vector<std::string> samples;  // real commands; without them only noise is sent
  // Its code runs in this process, so what it asks the machine for can be seen and changed.
  bool in_process = true;
  // Set for a typed service: the method that refused this call with this code. Empty if the code is
  // a reserved one.
  std::string (*refusing_method)(const std::string& call, int32_t code) = nullptr;
};

struct Finding {
  std::string check;
  bool passed;
  std::string text;        // what was seen
  bool cut_short = false;  // by a crash or a hang of the plugin
  bool doubtful = false;   // it passed, and may be wrong all the same
};

// One check. It makes its own instances and commands, so that it can run in a process of its own;
// `on_call` is told of each call into the plugin.
using OnCall = Instance::OnCall;
using Check = std::function<Finding(const OnCall&)>;
using RunCheck = std::function<Finding(const Check&)>;

// Gives one check after another to `run`, and its finding, with a name now, to `tell`.
void check_type(const raftcs_sm_type_t* type, const Options& options, const RunCheck& run,
                const std::function<void(const Finding&)>& tell);

}  // namespace plugin_check
