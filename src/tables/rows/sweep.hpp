// sweep.hpp: frees the memory of dropped tables, fields and indexes, in bounded steps.
//
// Nothing reads dropped data, so a sweep changes no result. Each step stores its position together
// with its writes, so any later leader continues it. No I/O, clock or thread.
#pragma once

#include "table_store/layout.hpp"
#include "table_store/tree.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {

// `prefix` is a space, or the prefix of an index. A sweep in progress starts again.
void start_sweep(std::string_view prefix, ByteWriter* writes);
bool needs_sweep(const store::Tree& applied);
// The writes of the next step. `applied` must include every earlier transaction.
Bytes sweep_step(const store::Tree& applied, const Limits& limits);

}  // namespace raftcs::tables
