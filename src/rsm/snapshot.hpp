// snapshot.hpp: a state made into a snapshot, and back.
#pragma once

#include <memory>

#include "rsm/machine.hpp"
#include "rsm/state.hpp"

namespace raftcs::rsm {

// Copies the session table (payloads are shared, not copied: about a microsecond for a
// session with a handful of replies) and lets every service fix its state.
Result<std::unique_ptr<Snapshot>> take_snapshot(const State& state);

// A new state from a stream, its services opened and restored. Nothing else is touched.
Result<std::unique_ptr<State>> read_snapshot(TypeSource& types, const ReadFn& read,
                                             BacklogStore* backlog_store = nullptr);

// The sessions of a snapshot, without its services: no plugin is needed.
struct SnapshotSessions {
  SessionNum next_session;
  std::vector<SessionNum> sessions;
};
Result<SnapshotSessions> sessions_in_snapshot(const ReadFn& read);

// All of a snapshot is read and checked, but of the services' own streams only the checksums: no
// plugin is needed.
constexpr size_t kBeginningBytes = 32;
struct SnapshotContents {
  Index applied;
  std::vector<SessionNum> sessions;
  struct Service {
    std::string name;
    std::string type;
    uint32_t apply_version = 0;
    uint32_t snapshot_version = 0;
    uint64_t bytes = 0;
    ServiceNum num{};
    Index base_at{};    // of one that runs apart
    Bytes beginning{};  // of what its state machine wrote: up to kBeginningBytes
  };
  std::vector<Service> services;
};
Result<SnapshotContents> contents_of_snapshot(const ReadFn& read);
// Of the first service alone, and nothing behind that is read.
Result<Bytes> first_beginning(const ReadFn& read);

}  // namespace raftcs::rsm
