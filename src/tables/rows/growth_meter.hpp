// growth_meter.hpp: measures the growth of transactions whose producer does not report it.
//
// A worker of protocol 1 knows no quota. The node repeats its writes in an overlay of its own.
#pragma once

#include <string>
#include <vector>

#include "tables/rows/overlay.hpp"
#include "tables/types/batch.hpp"

namespace raftcs::tables {

class GrowthMeter {
 public:
  // The first calls of the batch. Near the quota that is one call, so that no later call has read
  // the writes of a refused one.
  static Batch shorten(const Batch& batch);

  // Sets the growth of each result. Requires: it is called for every batch of one worker.
  void measure(const Batch& batch, const store::Tree& applied, std::vector<CallResult>* results);

 private:
  Overlay tables_;
};

// The growth of a transaction that directly follows the applied tables. The bounded record of an
// import's progress does not count, so that an import can always finish.
uint64_t growth_bytes_of(const Bytes& writes, const store::Tree& applied);

// Rows of transactions that are not applied yet count as added.
bool adds_table_rows(const Bytes& writes, const store::Tree& applied);

// Deletes this row of Space::failures unless it is the only one. A reason is far larger than its
// timer, so many failing timers would outgrow the quota, and health reports only one reason.
void omit_further_reason(Overlay* tables, const std::string& key);

}  // namespace raftcs::tables
