// backup_sender.hpp: reads a snapshot for a client that makes a backup of it, and behind it the
// state files that it names. The head of the backup says which these are (core/state_files.hpp).
//
// Likewise the files of one service alone, in a state that the node has named.
//
// The snapshot stays open, so that a newer one does not end what is under way. The node keeps the
// states of the files for as long as somebody reads.
//
// Threads: the snapshot lane.
#pragma once

#include "server/core/state_files.hpp"
#include "server/lanes/files_sender.hpp"

namespace raftcs::server {

class BackupSender {
 public:
  BackupSender(storage::DataDir& dir, FilesSender& files) : dir_(dir), files_(files) {}
  BackupPart read(const BackupRead& job);
  // The states of files that a snapshot names.
  std::map<ServiceNum, Index> files_of(Index snapshot);

 private:
  struct Opened {
    uint64_t bytes = 0;
    std::vector<ServiceFiles> files;
    std::vector<ServiceNum> services{};
    uint64_t checksum = 0;   // a snapshot may be written again at the same index
    bool has_lists = false;  // in `files`
  };
  BackupPart read_once(const BackupRead& job);
  Result<Opened*> open(Index snapshot);
  Result<const Opened*> open_with_files(Index snapshot, BackupPart* out);
  Status begin(const BackupRead& job, BackupPart* out);
  Status add_libraries(const BackupRead& job, const Opened& opened, storage::BackedUpFiles* files);
  Status read_part(const BackupRead& job, BackupPart* out);
  Status read_service(const BackupRead& job, BackupPart* out);
  Result<Bytes> read_files(const Opened& opened, uint64_t offset, uint64_t bytes_max,
                           BackupPart* out);

  storage::DataDir& dir_;
  FilesSender& files_;
  std::map<Index, Opened> opened_;  // by snapshot
};

}  // namespace raftcs::server
