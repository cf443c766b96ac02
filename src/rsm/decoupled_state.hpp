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

// A service that has not replied for this much cluster time is stalled. It gets no new commands
// until it has replied to all pending ones.
constexpr DurationNs kStandsAfterNs = 10 * kNsPerSecond;

// Replies are logged in parts, each ending when it reaches this size. The value must never change,
// because the next leader continues after the last logged part.
constexpr uint64_t kAnswerPartBytes = 1 << 20;

// The sessions that a service with ServiceCapabilities::kOwnSessions is notified of: those that
// have sent it a command. Other sessions cost it nothing.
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
    uint64_t name = 0;  // idempotency key number (idempotency_keys.hpp), or 0
  };
  struct Open {  // the commands of one entry that have no logged reply
    Index entry;
    LogTime time;
    std::vector<Command> commands;
  };
  std::deque<Open> open;
  Index answered;         // the last entry whose replies are all logged
  Index at;               // the last entry with any logged reply
  uint32_t part = 0;      // how many parts of the replies to `at` are logged
  uint64_t commands = 0;  // total number of commands given to the service
  bool stands = false;
  std::optional<Writers> writers;     // nullopt: it receives all session events and ticks
  std::vector<EngineChange> engines;  // oldest first
  // Commands up to this index may be answered before their replies are in the log. nullopt: the
  // service is older than kLevelReplyModes; see Service::early_until().
  std::optional<Index> early_until;

  // This member's recovery point. It differs between members, and is not part of any hash.
  Bytes base;  // checkpoint; if empty, replay starts at the first backlog entry
  Index base_at;
  std::deque<BacklogEntry> work;    // the backlog after `base_at`
  uint64_t work_memory_bytes = 0;   // of its payloads
  std::deque<AnswersTaken> logged;  // the replies to `work`, against which a replay is checked

  OpsWriter next;  // backlog operations from the entry being applied

  // Only these change `work`. `store` may be null.
  const BacklogEntry& add_work(raft::Entry entry, ServiceNum service, BacklogStore* store);
  void skip_work(Index index);
  void drop_work_through(Index index);
};

}  // namespace raftcs::rsm
