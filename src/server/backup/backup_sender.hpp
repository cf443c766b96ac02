// backup_sender.hpp: streams a snapshot to a backup client, followed by the state files it
// references. The backup header lists them (core/state_files.hpp).
//
// It also streams a single service's files at a checkpoint.
//
// The snapshot stays open, so a newer one does not abort a transfer. The node retains the files'
// checkpoints while they are being read.
//
// Threads: the snapshot thread.
#pragma once

#include "checkpoints/stream.hpp"
#include "server/core/state_files.hpp"
#include "server/transfers/files_sender.hpp"

namespace raftcs::server {

class BackupSender {
 public:
  BackupSender(storage::DataDir& dir, FilesSender& files) : dir_(dir), files_(files) {}
  BackupPart read(const BackupRead& job);
  // Returns the index of each checkpoint whose state files the snapshot references.
  std::map<ServiceNum, Index> files_of(Index snapshot);

 private:
  struct Streams {  // the files of a snapshot in one format, with their names and sizes
    std::vector<ServiceFiles> files;
    std::vector<files::StreamLayout> layouts;
    uint64_t bytes = 0;
  };
  struct Opened {
    uint64_t bytes = 0;
    std::vector<ServiceFiles> files;
    std::vector<ServiceNum> services{};
    uint64_t checksum = 0;  // a snapshot may be written again at the same index
    std::map<files::ListFormat, Streams> streams{};
  };
  BackupPart read_once(const BackupRead& job);
  Result<Opened*> open(Index snapshot);
  Result<const Opened*> open_with_files(Index snapshot, files::ListFormat format, BackupPart* out);
  Status begin(const BackupRead& job, BackupPart* out);
  Status add_libraries(const BackupRead& job, const Opened& opened, storage::BackedUpFiles* files);
  Status read_part(const BackupRead& job, BackupPart* out);
  Status read_service(const BackupRead& job, BackupPart* out);
  Result<Bytes> read_files(const Streams& streams, uint64_t offset, uint64_t bytes_max,
                           BackupPart* out);

  storage::DataDir& dir_;
  FilesSender& files_;
  std::map<Index, Opened> opened_;  // by snapshot
};

}  // namespace raftcs::server
