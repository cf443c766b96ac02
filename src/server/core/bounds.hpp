// bounds.hpp: limits inside a node that have no setting.
//
// They are fields instead of constants, so that the simulator can draw small values. What normally
// takes 10,000 of something then happens in every run (tests/sim).
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::server {

struct Bounds {
  // Consensus.
  uint32_t inflight_appends_max = 64;      // to a peer, unanswered
  uint64_t inflight_bytes_max = 16 << 20;  // likewise
  uint32_t append_entries_max = 16'384;    // in one append
  uint64_t trailing_bytes = 16 << 20;      // kept behind a snapshot
  uint64_t held_bytes = 512 << 20;         // of log, for a member that gets a snapshot
  uint64_t log_memory_bytes = 1 << 20;     // of applied entries; older ones are on the disk only
  uint64_t snapshot_chunk_bytes = 256 << 10;
  uint64_t usual_snapshot_bytes = 64 << 20;  // beyond it, default snapshot intervals grow
  // While so many of our entries are not committed, further commands gather in the batch (unless it
  // is full): under load entries grow instead of multiplying.
  size_t pipelined_batches = 2;
  // From so many to so many commands wait for each other, so long at most, and not for so many
  // entries after nobody came (sessions/group_commit.hpp).
  uint64_t gather_min = 3;
  uint64_t gather_max = 256;
  DurationNs gather_ns = 2 * kNsPerMs;
  uint64_t gather_pause = 32;
  // Answers whose replies have left wait so long for commands (services/early_replies.hpp).
  DurationNs replied_wait_ns = 5 * kNsPerMs;
  uint64_t peer_frame_bytes = 1 << 20;  // a frame is ended when it has reached this
  uint64_t return_lag_max = 4'096;      // entries that any disk writes within a round

  uint64_t apart_work_bytes = 8 << 20;  // of a service apart, before its state is saved anew

  // Of state files, before their state is saved, and before a snapshot of the node names it.
  uint64_t changed_bytes = 256 << 20;

  // Of commands that wait while state files come; then a later state is asked for.
  uint64_t waiting_work_bytes = 128 << 20;

  size_t late_checks = 60;  // comparisons of replicas that still take answers: one each second

  // Clients.
  size_t connections_max = 50'000;
  size_t continues_max = 10'000;         // of sessions that are not known here, in one turn
  uint32_t creates_max = 10'000;         // sessions that are being opened
  size_t push_window = 1'024;            // delivered and not acknowledged, per session
  uint64_t push_window_bytes = 8 << 20;  // likewise; one always fits
  size_t presence_max = 4'096;           // sessions of one proposal
  size_t many_sessions = 10'000;         // a walk over more costs

  // What waits while the state machine stands; more where snapshots are further apart.
  uint64_t backlog_bytes_min = 64 << 20;
  uint64_t backlog_entries_min = 1'000'000;
};

// Of the log lane and the apply lane.
struct LaneBounds {
  uint64_t merged_bytes = 8 << 20;   // appends become one write until they have so many
  uint64_t result_bytes = 32 << 20;  // a run of the apply lane ends when it has so many
  size_t push_fetch_count = 1'024;   // of a session, read at once
  size_t push_fetch_bytes = 4 << 20;
  size_t silent_max = 4'096;           // sessions found at once
  uint64_t measured_bytes = 16 << 20;  // of a service that may be dropped; then it is "more"
  // A check may ask for the hash at each of the last entries, and at each of the last marks: those
  // have the digests too, for which a plugin may need time.
  size_t past_hashes = 4'096;
  uint64_t mark_every = 4'096;  // entries; equal on all members
  size_t marks = 256;
  size_t query_threads = 4;  // of a service whose queries run beside its commands
};

}  // namespace raftcs::server
