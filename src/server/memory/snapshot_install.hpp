// snapshot_install.hpp: decides whether a member drops its tables before it restores a snapshot.
//
// No I/O, clock or thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "sys/memory_limit.hpp"

namespace raftcs::server {

// A limit that is unknown is no reason to drop the tables.
struct FreeMemory {
  std::optional<sys::MemoryUsage> resident{};
  std::optional<uint64_t> address_space_bytes{};
};

// Whether the state of such a snapshot fits in addition to everything that the node holds now.
bool snapshot_fits(uint64_t snapshot_bytes, size_t table_services, const FreeMemory& memory);

class SnapshotInstall {
 public:
  enum class Step : uint8_t { restore, drop_tables, wait };
  struct Facts {
    bool fits = true;
    bool has_tables = false;
    bool has_old_stores = false;  // a query or a snapshot still reads them
  };
  // A minute, at the apply thread's interval for retries. Deadlines end all queries long before.
  static constexpr uint32_t kWaitsMax = 120;

  Step next(const Facts& facts) const;
  void took(Step step);  // successfully
  bool has_dropped() const { return has_dropped_; }

 private:
  bool has_dropped_ = false;  // until a restore succeeds, also that of a later snapshot
  uint32_t waits_ = 0;
};

}  // namespace raftcs::server
