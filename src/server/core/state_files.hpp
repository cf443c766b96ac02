// state_files.hpp: the location of services' state files, and which ones a backup includes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "files/copy.hpp"
#include "rsm/snapshot.hpp"

namespace raftcs::server {

inline files::Where files_of(const std::string& directory, ServiceNum service) {
  return files::of_service(directory, service.value);
}

// The files of a service as they were at an entry.
struct ServiceFiles {
  ServiceNum service;
  Index at;
  files::CopyList list;
};

// Those that a snapshot names, with their digests; their names and sizes are not in it.
std::vector<ServiceFiles> files_named_in(const rsm::SnapshotContents& contents);

uint64_t bytes_of(const std::vector<ServiceFiles>& all);
Bytes encode(const std::vector<ServiceFiles>& all);  // nothing for none
Result<std::vector<ServiceFiles>> decode_service_files(const Bytes& bytes);

// Whether a service's checkpoint needs state files. It does not if its type had none at the time.
bool references_files(const Bytes& checkpoint);
std::optional<uint64_t> files_digest(const Bytes& checkpoint);

}  // namespace raftcs::server
