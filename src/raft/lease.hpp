// lease.hpp: the state of the leader lease (lease.cpp).
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "base/uuid.hpp"

namespace raftcs::raft {

// The part of a lease in which its holder reads. The rest is a margin for a slow clock (LS-01).
constexpr DurationNs readable_ns(DurationNs lease_ns) { return lease_ns - lease_ns / 12; }

// A leader's own lease. Its times are readings of the clock that includes system suspend.
struct Lease {
  struct Round {
    uint64_t number = 0;
    Mono sent_at;
  };
  DurationNs duration_ns = 0;  // 0: off, or no entry of this term is committed yet
  std::deque<Round> unconfirmed;
  std::optional<Mono> begins_at;  // when the last confirmed round was first sent
  Mono last_round_at;
  std::optional<DurationNs> round_trip_ns;  // decides nothing
};

// A new leader commits nothing while an earlier leader may have a lease.
struct LeaseWait {
  Mono until;
  bool knows_holder = false;  // only LastLeader can have one
};

// The leader that this process followed last, or was.
struct LastLeader {
  Term term;
  NodeId id;
  Uuid incarnation;
  bool has_resigned = false;  // so it has no lease
};

}  // namespace raftcs::raft
