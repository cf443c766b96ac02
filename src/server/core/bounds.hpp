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
  uint32_t inflight_appends_max = 64;      // unacknowledged appends to one peer
  uint64_t inflight_bytes_max = 16 << 20;  // bytes in those appends
  uint32_t append_entries_max = 16'384;    // in one append
  uint64_t trailing_bytes = 16 << 20;      // log bytes retained before a snapshot's index
  uint64_t held_bytes = 512 << 20;         // log bytes retained for a snapshot's receiver
  uint64_t absent_entries = 500'000;       // that a member may lack; each takes about 100 bytes
  uint64_t log_memory_bytes = 1 << 20;     // applied entries in memory; older ones are on disk
  uint64_t apply_window_bytes = 16 << 20;  // unapplied entries that the apply thread holds
  uint64_t snapshot_chunk_bytes = 256 << 10;
  uint64_t usual_snapshot_bytes = 64 << 20;  // beyond it, default snapshot intervals grow
  // While so many of our entries are not committed, further commands gather in the batch (unless it
  // is full): under load entries grow instead of multiplying.
  size_t pipelined_batches = 2;
  // Group commit (sessions/group_commit.hpp) delays an entry if it expects between gather_min and
  // gather_max commands, by at most gather_ns. If the commands do not arrive, the next gather_pause
  // entries are not delayed.
  uint64_t gather_min = 3;
  uint64_t gather_max = 256;
  DurationNs gather_ns = 2 * kNsPerMs;
  uint64_t gather_pause = 32;
  // Replies that were sent early wait this long for commands with which to share a log entry
  // (decoupled/early_replies.hpp).
  DurationNs replied_wait_ns = 5 * kNsPerMs;
  uint64_t peer_frame_bytes = 1 << 20;  // a peer frame is closed at this size
  uint64_t return_lag_max = 4'096;      // a lag, in entries, that any disk makes up in one round

  uint64_t apart_work_bytes = 8 << 20;  // a decoupled service's backlog that triggers a checkpoint

  // This many changed bytes in state files trigger a checkpoint. As many bytes in checkpoints that
  // no snapshot references trigger a node snapshot.
  uint64_t changed_bytes = 256 << 20;

  // If this many bytes of commands queue up during a transfer of state files, the receiver requests
  // a later checkpoint.
  uint64_t waiting_work_bytes = 128 << 20;

  // A service with its own directory keeps so many bytes of commands in memory, and further ones in
  // files. A checkpoint in progress is about to release them, so it adds half as much.
  uint64_t backlog_memory_bytes = 32 << 20;
  // A node snapshot of up to this size follows every checkpoint of such a service.
  uint64_t small_snapshot_bytes = 512 << 10;

  // Of a directory's checkpoint, requested from another member and not yet received.
  uint64_t directory_window_bytes = 8 << 20;

  size_t late_checks = 60;  // replica comparisons (one per second) that still accept responses

  // Clients.
  size_t connections_max = 50'000;
  size_t continues_max = 10'000;         // resumptions of unknown sessions per read round
  uint32_t creates_max = 10'000;         // sessions that are being opened
  size_t push_window = 1'024;            // delivered and not acknowledged, per session
  uint64_t push_window_bytes = 8 << 20;  // bytes in those pushes; one push always fits
  size_t presence_max = 4'096;           // sessions in one presence proposal
  size_t many_sessions = 10'000;         // scanning more sessions than this is expensive

  // Tables. Start hooks may exceed the quota by a sixteenth, or by this much.
  uint64_t quota_headroom_bytes_min = 1 << 20;
  uint64_t pending_hooks_max = 200'000;  // that may wait or fail beyond that headroom
  uint64_t index_step_rows = 2'000;      // that one step of a build visits
  size_t watchers_max = 100'000;         // of one service on this member
  uint64_t watch_bytes_max = 256 << 20;  // of their calls, results and ranges
  // The unapplied transactions of all services may take a share of the memory, or this much.
  uint64_t proposal_budget_bytes_min = 16 << 20;

  // The backlog that may build up while the apply thread is stalled or halted. The limit is higher
  // if the snapshot interval is longer.
  uint64_t backlog_bytes_min = 64 << 20;
  uint64_t backlog_entries_min = 1'000'000;
};

// Limits of the log, apply and service threads.
struct LaneBounds {
  uint64_t merged_bytes = 8 << 20;   // appends are coalesced into a write up to this size
  uint64_t result_bytes = 32 << 20;  // a worker ends its run at this size of results
  size_t push_fetch_count = 1'024;   // pushes of one session that one fetch reads
  size_t push_fetch_bytes = 4 << 20;
  size_t silent_max = 4'096;           // inactive sessions that one scan returns
  uint64_t measured_bytes = 16 << 20;  // a drop's dry run measures a service up to this size
  // A replica comparison may request the hash at any of the last `past_hashes` entries or `marks`
  // marks. Only marks also have digests, because a plugin may be slow to compute them.
  size_t past_hashes = 4'096;
  uint64_t mark_every = 4'096;  // entries; equal on all members
  size_t marks = 256;
  // The event loop itself applies table transactions of up to so many rows. It has time for more
  // on a member where no caller waits.
  uint64_t in_loop_rows = 128, in_loop_unawaited_rows = 1024;
  uint64_t in_loop_unawaited_bytes_min = 4096;  // smaller ones are cheaper to apply many at a time
  // A snapshot, scan or export that keeps more in old pages saves the old rows instead.
  uint64_t long_read_kept_bytes = 4 << 20;
};

}  // namespace raftcs::server
