// key_store_format.hpp: the idempotency keys in a snapshot, from kLevelKeyStore on.
//
//   count (number fingerprint[8] retention_ns[8] index key)*    wait for a decoupled service
//   count (service keep_ms count queue*)*
//   queue: keep_ms ends_by[8] count (hash[16] time[8] fingerprint[8] index app_code reply)*
#pragma once

#include "rsm/snapshot_format.hpp"

namespace raftcs::rsm {

bool write_key_store(const NamesView& names, ChunkWriter* out);
void read_key_store(ChunkReader* in, const SnapshotHead& head, uint64_t next_number, Names* names);

}  // namespace raftcs::rsm
