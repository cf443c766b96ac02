// witness_dir.hpp: the durable state of a witness: term, vote, one position and the configuration
// there (raft/witness.cpp).
//
// The file `position` has two copies of a single record. A write syncs one copy and then the other,
// so acknowledged state survives a torn write or a corrupt copy, which is repaired on open. The
// file is preallocated, so a full disk cannot stop a witness.
//
// Threads: as DataDir; there are no snapshots.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/data_dir.hpp"

namespace raftcs::storage {

constexpr char kPositionName[] = "position";
constexpr size_t kPositionCopyBytes = 512 << 10;  // more than the largest configuration takes

// Returns the contents of a new file, with no term, vote or position.
Bytes first_position(const Uuid& incarnation);

// read_position() changes nothing. It appends the offset and a description of each corrupt copy to
// `damage`, and fails if both are corrupt.
struct WitnessPosition {
  raft::HardState hard_state;
  std::optional<raft::SnapshotMeta> position;  // nullopt until a leader has sent one
};
Result<WitnessPosition> read_position(sys::FileSystem& fs, const std::string& path,
                                      const Uuid& incarnation,
                                      std::vector<std::pair<uint64_t, std::string>>* damage);

Result<std::unique_ptr<DataDir>> open_witness(sys::FileSystem& fs, const std::string& path,
                                              const Identity& identity,
                                              std::unique_ptr<sys::FileSystem::Lock> lock,
                                              std::vector<std::string>* notes);

}  // namespace raftcs::storage
