// backup_check.hpp: every byte of a backup is read and checked. No plugin is needed.
//
// Threads: none.
#pragma once

#include <string>
#include <vector>

#include "checkpoints/stream.hpp"
#include "server/core/state_files.hpp"
#include "storage/backup_format.hpp"

namespace raftcs::server {

struct CheckedBackup {
  storage::BackupFile file;
  rsm::SnapshotContents contents;
  std::vector<ServiceFiles> files;
};

// Returns CORRUPT, with the cause and position, if the backup is truncated or modified.
Result<CheckedBackup> check_backup(sys::FileSystem& fs, const std::string& path);

// Returns a reader of one service's state files in the backup.
files::Stream stream_of(CheckedBackup& backup, const ServiceFiles& files);

// Describes the backup as a JSON object.
std::string backup_json(const CheckedBackup& backup);

}  // namespace raftcs::server
