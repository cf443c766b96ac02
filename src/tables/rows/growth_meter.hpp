// growth_meter.hpp: measures and limits the growth of transactions outside of a method.
#pragma once

#include <string>

#include "tables/rows/overlay.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {

// The growth of a transaction that directly follows the applied tables. The bounded record of an
// import's progress does not count, so that an import can always finish.
uint64_t growth_bytes_of(const Bytes& writes, const store::Tree& applied);

// Rows of transactions that are not applied yet count as added.
bool adds_table_rows(const Bytes& writes, const store::Tree& applied);

// Deletes this row of Space::failures unless it is the only one. A reason is far larger than its
// timer, so many failing timers would outgrow the quota, and health reports only one reason.
void omit_further_reason(Overlay* tables, const std::string& key);

}  // namespace raftcs::tables
