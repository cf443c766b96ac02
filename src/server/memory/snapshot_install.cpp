// snapshot_install.cpp: see snapshot_install.hpp.
#include "server/memory/snapshot_install.hpp"

#include "base/check.hpp"
#include "server/memory/pin_limit.hpp"
#include "table_store/memory.hpp"

namespace raftcs::server {
namespace {

// Restored pages are full, but long keys and large values leave gaps, and a row has a slot.
constexpr uint64_t kMemoryPerSnapshotByte = 2;

bool has_room_for(uint64_t bytes, MemoryRoom room) {
  return room.free_bytes >= bytes + room.reserve_bytes();
}

}  // namespace

bool snapshot_fits(uint64_t snapshot_bytes, size_t table_services, const FreeMemory& memory) {
  const uint64_t bytes = kMemoryPerSnapshotByte * snapshot_bytes;
  if (memory.resident && !has_room_for(bytes, {.free_bytes = memory.resident->free_bytes(),
                                               .limit_bytes = memory.resident->limit_bytes}))
    return false;
  // Each store maps whole segments.
  return !memory.address_space_bytes ||
         has_room_for(bytes + table_services * store::Memory::kSegmentBytes,
                      {.free_bytes = *memory.address_space_bytes});
}

// The estimate is generous, so the restore is tried even if nothing more can be freed.
SnapshotInstall::Step SnapshotInstall::next(const Facts& facts) const {
  if (facts.fits) return Step::restore;
  if (facts.has_tables && !has_dropped_) return Step::drop_tables;
  return facts.has_old_stores && waits_ < kWaitsMax ? Step::wait : Step::restore;
}

void SnapshotInstall::took(Step step) {
  RCS_CHECK(step != Step::drop_tables || !has_dropped_);
  if (step == Step::restore) *this = {};
  if (step == Step::drop_tables) has_dropped_ = true;
  if (step == Step::wait) ++waits_;
}

}  // namespace raftcs::server
