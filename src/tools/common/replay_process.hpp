// replay_process.hpp: runs raftcs_replay in a child process, for the tools that offer it.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "raftcs.h"

namespace tools {

struct Rehearsal {
  std::string data;
  std::string plugin;
  std::string against;
  std::string service;
  uint64_t to = 0;
  int64_t call_timeout_ms = 10'000;
};

// `print` runs in the child for every step except calls, and writes to stdout. Returns kDone, or
// kFailed if two files differ. Throws Failure if nothing could be replayed or the plugin failed.
using PrintStep = std::function<void(const raftcs_replay_step_t&)>;
int rehearse(const Rehearsal& what, const PrintStep& print);

// Prints a step as one human-readable line. Some steps print nothing.
void print_step(const raftcs_replay_step_t& step);

}  // namespace tools
