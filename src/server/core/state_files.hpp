// state_files.hpp: the location of services' state files, and which ones a backup includes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "checkpoints/checkpoint_store.hpp"
#include "plugin/directory_type.hpp"
#include "rsm/snapshot.hpp"

namespace raftcs::server {

// From this level, directories are sent with the extended list: see files::ListFormat.
constexpr uint32_t kLevelExtendedLists = 12;
inline files::ListFormat list_format_at(uint32_t level) {
  return level >= kLevelExtendedLists ? files::ListFormat::extended : files::ListFormat::plain;
}

inline files::Where files_of(const std::string& directory, ServiceNum service) {
  return files::of_service(directory, service.value);
}

// A service's state files as of the log index `at`.
struct ServiceFiles {
  ServiceNum service;
  Index at;
  files::CopyList list;

  files::CheckpointId id() const { return files::id_of(at.value, list); }
};

// Returns the state files that a snapshot references. The snapshot has only their digests, not
// their names or sizes.
std::vector<ServiceFiles> files_named_in(const rsm::SnapshotContents& contents);

uint64_t bytes_of(const std::vector<ServiceFiles>& all);
Bytes encode(const std::vector<ServiceFiles>& all);  // an empty list encodes to no bytes
Result<std::vector<ServiceFiles>> decode_service_files(const Bytes& bytes);

// Whether a service's checkpoint needs state files. It does not if its type had none at the time.
bool references_files(const Bytes& checkpoint);
std::optional<uint64_t> files_digest(const Bytes& checkpoint);  // of paged files
std::optional<plugin::DirectoryReference> directory_of(const Bytes& checkpoint);
inline uint64_t manifest_of(const Bytes& checkpoint) {  // see files::CheckpointId
  const auto directory = directory_of(checkpoint);
  return directory ? directory->id.manifest : 0;
}

}  // namespace raftcs::server
