// backlog_entry.hpp: an entry of a decoupled service's backlog, whose commands may be on disk.
#pragma once

#include <memory>
#include <utility>

#include "base/result.hpp"
#include "raft/types.hpp"
#include "rsm/ops.hpp"

namespace raftcs::rsm {

// A payload outside memory. It stays readable while it is referenced. Threads: any.
class StoredPayload {
 public:
  virtual ~StoredPayload() = default;
  virtual uint64_t size() const = 0;
  virtual Result<Bytes> read() const = 0;  // blocks
};

// Only a payload with commands is stored. `payload` then keeps its other operations, so that
// nothing but running the commands, or writing them into a snapshot, needs the disk.
struct BacklogEntry : raft::Entry {
  BacklogEntry() = default;
  BacklogEntry(raft::Entry whole) : raft::Entry(std::move(whole)) {}  // NOLINT: it loses nothing

  uint64_t bytes() const { return stored != nullptr ? stored->size() : payload.size(); }
  Result<raft::Entry> load() const;
  void skip_commands();

  std::shared_ptr<const StoredPayload> stored;
};

// Takes the payloads that a machine should not keep in memory. Threads: the machine's.
class BacklogStore {
 public:
  virtual ~BacklogStore() = default;
  // Precedes the backlog that a snapshot has after this checkpoint.
  virtual void restoring(ServiceNum service, const Bytes& checkpoint) = 0;
  virtual uint64_t memory_bytes_max(ServiceNum service) const = 0;
  // Null: the payload could not be written, and stays in memory.
  virtual std::shared_ptr<const StoredPayload> store(ServiceNum service, const Bytes& payload) = 0;
};

}  // namespace raftcs::rsm
