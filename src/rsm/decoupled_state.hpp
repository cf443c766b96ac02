// decoupled_state.hpp: the part of the replicated state that tracks a decoupled service.
//
// Such a service has its own state machine (Machine::alone) and worker thread on every member. The
// replicated state never calls it, but queues a backlog entry by entry: commands, session events
// and time. The leader's replies return through the log (Answers), so the state is identical on all
// members however far a replica lags, and no replica blocks anything else.
//
// Invariant: a command's reply is the first one logged for it. The checkpoint (`base`) excludes
// commands without a logged reply, so that they can still be skipped.
#pragma once

#include <deque>
#include <optional>
#include <set>

#include "base/time.hpp"
#include "raft/types.hpp"
#include "rsm/machine.hpp"
#include "rsm/ops.hpp"

namespace raftcs::rsm {

// A service that has not answered for so long, by cluster time, stands: it gets no new commands
// before it has answered all that it has.
constexpr DurationNs kStandsAfterNs = 10 * kNsPerSecond;

// A part of answers ends when it has so many bytes. Equal on all members for ever: whoever leads
// next goes on behind the last part.
constexpr uint64_t kAnswerPartBytes = 1 << 20;

// A service without session hooks or timers, which pushes only to sessions that have sent it a
// command, is notified of those sessions alone. Other sessions then cost it nothing.
struct Writers {
  std::set<SessionNum> sessions;
  LogTime tick_at = LogTime::never();  // one tick follows its last command
};

constexpr Index kAlwaysEarly{UINT64_MAX};

struct Apart {
  struct Command {
    SessionNum session;
    RequestId id;
    uint64_t digest = 0;
    uint64_t name = 0;  // its number (idempotency_keys.hpp); 0: it has none
  };
  struct Open {  // commands of an entry, without an answer
    Index entry;
    LogTime time;
    std::vector<Command> commands;
  };
  std::deque<Open> open;
  Index answered;         // the last entry that has all of its answers
  Index at;               // the last one that has some ...
  uint32_t part = 0;      // ... in so many parts
  uint64_t commands = 0;  // that it was ever given
  bool stands = false;
  std::optional<Writers> writers;     // nullopt: it receives all session events and ticks
  std::vector<EngineChange> engines;  // oldest first
  // Commands up to this index may be answered before their replies are in the log. nullopt: the
  // service is older than kLevelReplyModes; see Service::early_until().
  std::optional<Index> early_until;

  // Of this member alone, and no part of any hash: from where its copy can begin.
  Bytes base;  // a snapshot of its machine; empty: it begins with its first work
  Index base_at;
  std::deque<raft::Entry> work;     // after `base_at`
  std::deque<AnswersTaken> logged;  // the replies to `work`, against which a replay is checked

  OpsWriter next;  // of the entry at hand
};

}  // namespace raftcs::rsm
