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

// The automatic size, as a part of the memory that remains after the node's reserve.
enum class QuotaShare : uint8_t {  // stored: do not renumber
  fifth = 1,                       // a cluster that began below kLevelQuotaShare
  third = 2,
};

struct QuotaSetting {
  QuotaMode mode = QuotaMode::warn;
  uint64_t fixed_bytes = 0;

  bool is_valid() const {
    return mode <= QuotaMode::off && (mode == QuotaMode::fixed) == (fixed_bytes != 0);
  }
  bool is_enforced() const { return mode == QuotaMode::automatic || mode == QuotaMode::fixed; }
  bool operator==(const QuotaSetting&) const = default;
};

// The bytes of memory that each member may use, as it last reported. Witnesses hold no tables.
using MemoryLimits = std::map<NodeId, uint64_t>;

// These bounds decide results, so the leader logs them. 0: the fixed limit applies instead.
struct MemoryBudget {
  uint64_t key_bytes = 0;
  uint64_t reply_bytes = 0;  // cached for all sessions
  uint64_t push_bytes = 0;   // undelivered, of each service

  bool operator==(const MemoryBudget&) const = default;
};

struct TableQuota {
  QuotaSetting setting{};
  MemoryLimits limits{};
  bool is_shared = false;  // with idempotency keys; the other bounds then follow the memory too
  MemoryBudget budget{};
  QuotaShare share = QuotaShare::fifth;

  bool operator==(const TableQuota&) const = default;
};

}  // namespace raftcs::rsm
