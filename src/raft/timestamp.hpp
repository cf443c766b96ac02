// timestamp.hpp: no-op entries that tie log time to the leader's wall clock.
//
// Log time does not advance between terms or without a quorum, so it cannot date an entry by
// itself. A timestamp dates the entries after it in the same term. Only point-in-time restore reads
// it; consensus, state machines and earlier releases ignore the payload of a no-op.
#pragma once

#include <optional>

#include "base/byte_io.hpp"
#include "raft/types.hpp"

namespace raftcs::raft {

// `epoch_ns`: wall time (since 1970) minus log time.
inline Bytes encode_timestamp(int64_t epoch_ns) {
  ByteWriter out;
  out.u64(static_cast<uint64_t>(epoch_ns));
  return out.take_bytes();
}

inline std::optional<int64_t> decode_timestamp(const Entry& entry) {
  if (entry.type != EntryType::noop || entry.payload.size() < sizeof(int64_t)) return std::nullopt;
  return static_cast<int64_t>(ByteReader(entry.payload).u64());
}

}  // namespace raftcs::raft
