// bounds.hpp: limits inside storage that have no setting.
//
// Fields, so that the simulator can draw small values (see server/core/bounds.hpp).
#pragma once

#include <cstddef>
#include <cstdint>

namespace raftcs::storage {

struct Bounds {
  uint64_t prepare_bytes = 1 << 20;  // log preallocation: zeros written and synced at a time
  // A snapshot is synced at this interval, so that its last sync does not block the log's for
  // seconds.
  uint64_t sync_every_bytes = 4 << 20;
  // The number of snapshots kept open for peers. A replaced snapshot occupies disk space while it
  // is open. A peer whose snapshot is closed restarts with the newest, which is open by then.
  size_t sending_max = 4;
  uint64_t idle_publications = 16;  // more snapshots than are published during one slow chunk
  // The number of entries in the history (history.hpp): more than lie between two snapshots.
  uint64_t history_entries = 131'072;
};

}  // namespace raftcs::storage
