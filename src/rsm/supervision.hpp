// supervision.hpp: a host extension for instances that run in another process, offered by a host
// that recovers failed instances itself. Internal to raftcs.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "raftcs_plugin.h"

namespace raftcs::rsm {

constexpr char kSupervisionExtension[] = "raftcs.supervision/1";

enum class ProcessExit : uint8_t {
  none,
  crashed,        // possibly because of the call: it also covers timeouts and running out of memory
  killed,         // from outside, or between two calls
  query_aborted,  // killed to end a slow query
};

struct Supervision {
  std::function<bool()> is_cancelled;  // [any thread] the host no longer waits for the instance
  // Optional. Returns whether other work waits for the running query. If not, it is not aborted.
  std::function<bool()> is_query_blocking;
  // Optional. [any thread] A signal has stopped or continued the process.
  std::function<void(bool is_stopped)> on_stopped;
  ProcessExit exit = ProcessExit::none;    // set by the call that fails because of it
  std::atomic<bool> has_lost_save{false};  // a concurrent checkpoint failed; outlives the instance
};

inline Supervision* supervision_of(const raftcs_host_t* host) {
  const void* found = host->extension(host, kSupervisionExtension);
  return const_cast<Supervision*>(static_cast<const Supervision*>(found));
}

}  // namespace raftcs::rsm
