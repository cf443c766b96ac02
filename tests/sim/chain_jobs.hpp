// chain_jobs.hpp: the indexed table of the simulated service, and the query that clients watch.
#pragma once

#include <vector>

#include "sim/chain_service.hpp"

namespace raftcs::sim {

constexpr int64_t kDefaultRank = 5;
// The arguments of `view` after those of the slots.
constexpr uint64_t kViewOfSession = 4, kViewOfFirstJob = 5, kViews = 6;

void declare_jobs(ChainIndexes indexes, std::vector<const char*>* tables);
// Writes some jobs if it may, and compares an index with the table.
void work_on_jobs(raftcs_txn_t* txn, ChainWorld& world, bool may_write);
// query view(what: int) -> list[int]: what it has found, and the session if it has used that.
raftcs_status_t run_view(raftcs_txn_t* txn);

}  // namespace raftcs::sim
