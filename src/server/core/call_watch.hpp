// call_watch.hpp: tracks the apply thread's calls into state machines, for diagnosing stalls
// (lanes/apply_watch.hpp).
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/result.hpp"
#include "base/strong_id.hpp"
#include "base/time.hpp"

namespace raftcs::server {

struct RunningCall {
  std::string text;  // "service 'x' (org.y, x.so 1.0) worked in apply at entry 7"
  DurationNs took = 0;
};

struct SkipWish {
  bool dry_run = false;  // only check whether the call can be skipped
  bool hold = false;     // discard the result of the call in progress, whatever it is
  bool hangs = false;    // the node is stalled, so the call in progress may be skipped
};

// Threads: any.
class CallWatch {
 public:
  virtual ~CallWatch() = default;
  virtual std::optional<RunningCall> running() const = 0;
  // Returns the total time spent in each service's calls since the node started.
  virtual std::map<std::string, DurationNs> spent() const = 0;
  // Returns the CLI command that skips the call at which this node has halted or stalled, or an
  // empty string if there is no such call.
  virtual std::string way_past() const = 0;
  // A plugin file is on trial until its results have matched the other members'
  // (plugins/plugin_trials.hpp). agreed_at() reports a match for all files up to a log index, and
  // agreed() a match for the file with this mark.
  virtual bool any_on_trial() const = 0;
  virtual void agreed_at(Index index) = 0;
  virtual void agreed(uint64_t mark) = 0;
  // Reports that the file with this mark holds the state of a decoupled service.
  virtual void has_state(uint64_t mark) = 0;
  // Records that the node must skip this call from its next start on. Returns BAD_STATE if the node
  // has not halted at this call.
  virtual Status skip(const std::string& service, Index entry, const SkipWish& wish) = 0;
  // The read fence of a decoupled service (read_fence.hpp) at this node's start; 0 if it had none.
  virtual Index stored_fence(ServiceNum service) const = 0;
};

}  // namespace raftcs::server
