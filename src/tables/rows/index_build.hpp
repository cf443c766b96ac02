// index_build.hpp: adds the existing rows of a table to a new index, in bounded steps.
//
// Each step reads the current rows, and stores its position together with its entries, so any later
// leader continues it. No I/O, clock or thread.
#pragma once

#include "tables/rows/index_catalog.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {

// The next step of IndexCatalog::next_to_build(). `applied` must include every earlier transaction.
CallResult index_build_step(const store::Tree& applied, const Limits& limits);
// In the place of that step, if the quota has no room for it.
Bytes fail_build_at_quota(const store::Tree& applied);

struct BuildProgress {
  uint64_t rows_done = 0, rows = 0;
  bool is_behind = false;  // commands add rows ahead of it about as fast as it advances
};
BuildProgress build_progress_of(const store::Tree& tree, const StoredIndex& index);

}  // namespace raftcs::tables
