// table_quota.hpp: the replicated settings of the memory quota for all tables together.
//
// Only the leader enforces the quota, before it proposes. The settings are replicated so that a new
// leader knows them, and also the memory of members that are down.
#pragma once

#include <cstdint>
#include <map>

#include "base/strong_id.hpp"

namespace raftcs::rsm {

enum class QuotaMode : uint8_t {  // stored: do not renumber
  warn = 0,                       // the automatic size, but not enforced: an upgraded cluster
  automatic = 1,                  // follows the member with the least memory
  fixed = 2,
  off = 3,
};

struct QuotaSetting {
  QuotaMode mode = QuotaMode::warn;
  uint64_t fixed_bytes = 0;

  bool is_valid() const {
    return mode <= QuotaMode::off && (mode == QuotaMode::fixed) == (fixed_bytes != 0);
  }
  bool operator==(const QuotaSetting&) const = default;
};

// The bytes of memory that each member may use, as it last reported. Witnesses hold no tables.
using MemoryLimits = std::map<NodeId, uint64_t>;

struct TableQuota {
  QuotaSetting setting{};
  MemoryLimits limits{};

  bool operator==(const TableQuota&) const = default;
};

}  // namespace raftcs::rsm
