// snapshot_lane.hpp: the lane that writes and reads snapshots, without its thread (see
// log_lane.hpp).
#pragma once

#include <functional>

#include "server/backup/backup_sender.hpp"
#include "server/core/jobs.hpp"

namespace raftcs::server {

class SnapshotLane {
 public:
  // `directory`: what dir was opened on.
  SnapshotLane(storage::DataDir& dir, sys::FileSystem& fs, const std::string& directory)
      : dir_(dir), fs_(fs), directory_(directory), files_(fs, directory), backups_(dir, files_) {
    files_.remove_dead_trials();
  }
  SnapshotDone run(SnapshotJob& job, const std::function<bool()>& cancelled);

 private:
  Status store_fence(ServiceNum service, Index entry);
  Result<std::vector<ServiceFiles>> lacking(const SnapshotWriteChunk& job);
  SnapshotWritten write(SnapshotWrite& job, const std::function<bool()>& cancelled);
  storage::DataDir& dir_;
  sys::FileSystem& fs_;
  const std::string directory_;
  FilesSender files_;
  BackupSender backups_;
};

}  // namespace raftcs::server
