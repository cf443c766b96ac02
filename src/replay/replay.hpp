// replay.hpp: replays a stopped node's log through a plugin, alone or against an earlier build.
//
// Alone, each command is reported with its reply. In a comparison, both builds run on the same
// state and log, and the first entry is reported at which they diverge in a reply, a request to a
// session, a timer, a digest, or the state. States are compared each time the replayed bytes reach
// the state's size, so a large state costs no more than the log; the entry is then found by
// bisection from the last matching state.
//
// Threads: none.
#pragma once

#include <string>

#include "replay/side.hpp"
#include "replay/source.hpp"

namespace raftcs::replay {

struct Options {
  std::string data;     // directory of a stopped node, or a backup
  std::string plugin;   // path of the plugin file
  std::string against;  // earlier plugin file to compare with; empty: none
  std::string service;  // report only this service; empty: all
  Index to;             // the last entry; 0: all
};

enum class StepKind : int32_t {  // as in raftcs.h
  begin = 1,
  command = 2,
  push = 3,
  event = 4,
  note = 5,
  call = 6,
  difference = 7,
  end = 8,
};

struct Step {
  StepKind kind = StepKind::note;
  Index index;
  LogTime time;
  std::string service;
  uint32_t apply_version = 0;
  SessionNum session;
  uint64_t number = 0;  // request or push id within the session
  int32_t app_code = 0;
  Bytes data;
  Bytes reply;
  Bytes earlier;  // for a difference: the earlier build's reply
  int32_t earlier_code = 0;
  std::string text;
  std::string plugin;  // for a call: the plugin file
};
using StepFn = std::function<void(const Step&)>;

// Returns NOT_FOUND if there is no data, or no service of a type that the plugin offers, and
// PLUGIN_FAILED if the plugin fails. A difference is reported as a step, not as an error.
Status run(sys::FileSystem& fs, const Options& options, const StepFn& tell);

}  // namespace raftcs::replay
