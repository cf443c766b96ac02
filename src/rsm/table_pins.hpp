// table_pins.hpp: pins and trims the stores that have changed, and finds the entries that may
// change them in place. The functions of Machine describe the results.
#pragma once

#include <span>
#include <vector>

#include "rsm/state.hpp"

namespace raftcs::rsm {

void compact_changed(State& state);  // Store::keep_pace(), which is too slow for the event loop
void pin_changed(State& state, TableVersions* out);
void advance_reads_of(State& state, const TableVersions& pinned, uint64_t kept_bytes_max);
void advance_reads_of_changed(State& state, uint64_t kept_bytes_max);
TablesTrimmed trim_changed(State& state);
std::vector<ServiceNum> find_quick_writers(const State& state, std::span<const raft::Entry> entries,
                                           uint64_t rows_max);

}  // namespace raftcs::rsm
