// backup_format.hpp: the backup file: a cluster snapshot and its metadata.
//
// head (magic, format, cluster, wall time, the snapshot's description, checksum), then the body as
// in a snapshot's file, then the state files of services that have some.
// docs/internals/storage-format.md has the table.
#pragma once

#include "base/uuid.hpp"
#include "storage/snapshot_format.hpp"

namespace raftcs::storage {

struct BackupOrigin {
  Uuid cluster;
  int64_t wall_ms = 0;      // since 1970, by the requester's clock; 0: unknown
  bool is_secured = false;  // storage/secured_mark.hpp
  bool operator==(const BackupOrigin&) const = default;
};

constexpr size_t kBackedUpListBytesMax = 4 << 20;
struct BackedUpLibrary {  // server/core/library_record.hpp
  uint64_t service = 0;   // 0: for services that have no record of their own
  uint32_t apply_version = 0;
  std::string plugin_version;
};
struct BackedUpFiles {
  Bytes list;  // the files of each service (server/core/state_files.hpp); empty: none
  uint64_t bytes = 0;
  std::vector<BackedUpLibrary> libraries{};
};

Bytes encode_backup_head(const BackupOrigin& origin, const raft::SnapshotMeta& meta,
                         const BackedUpFiles& files = {});

// Returns the cluster id in a header. Requires: encode_backup_head() produced the header.
Uuid cluster_of_backup_head(const Bytes& head);

struct BackupFile {
  BackupOrigin origin;
  SnapshotFile snapshot;  // refers to the backup file; its body reads like any snapshot's
  BackedUpFiles files;

  Bytes head() const { return encode_backup_head(origin, snapshot.meta, files); }
  uint64_t bytes() const { return snapshot.body_offset + snapshot.meta.size + files.bytes; }
};
Status read_backed_up_files(BackupFile& backup, uint64_t offset, void* out, size_t size);

// Verifies the head and the file's length, not the body. NOT_FOUND: there is no such file.
Result<BackupFile> open_backup(sys::FileSystem& fs, const std::string& path);

}  // namespace raftcs::storage
