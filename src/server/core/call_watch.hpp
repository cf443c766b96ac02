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
  bool dry_run = false;  // only say whether it could be done
  bool hold = false;     // a call that is under way does not count any more, whatever becomes of it
  bool hangs = false;    // one that is under way may be meant
};

// Threads: any.
class CallWatch {
 public:
  virtual ~CallWatch() = default;
  virtual std::optional<RunningCall> running() const = 0;
  // What the calls into each service have taken since the start.
  virtual std::map<std::string, DurationNs> spent() const = 0;
  // The command by which all members go past the call at which this one stands; empty: none.
  virtual std::string way_past() const = 0;
  // Is there a plugin file whose results were not compared yet? Those of all files were, up to an
  // entry; or those of the one with this mark (lanes/plugin_trials.hpp).
  virtual bool any_on_trial() const = 0;
  virtual void agreed_at(Index index) = 0;
  virtual void agreed(uint64_t mark) = 0;
  // A service apart has a state that this file made.
  virtual void has_state(uint64_t mark) = 0;
  // From its next start on the process goes past this call, without it. BAD_STATE: it does not
  // stand there.
  virtual Status skip(const std::string& service, Index entry, const SkipWish& wish) = 0;
};

}  // namespace raftcs::server
