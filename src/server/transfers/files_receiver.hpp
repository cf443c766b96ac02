// files_receiver.hpp: receives a decoupled service's state files from another member
// (transfers/file_transfers.hpp).
//
// Threads: the service's worker thread. Requires: no instance has the files open.
#pragma once

#include <memory>
#include <optional>

#include "checkpoints/pages/copy.hpp"
#include "checkpoints/directory/directory_copy.hpp"
#include "checkpoints/home.hpp"
#include "checkpoints/pages/repair.hpp"
#include "server/core/jobs.hpp"

namespace raftcs::server {

class FilesReceiver {
 public:
  explicit FilesReceiver(files::Home& home) : home_(home) {}
  FilesTaken take(const ApplyFiles& job);
  void end();

 private:
  Status begin();
  Status begin_copy();
  Result<files::CopyRequest> next(const std::optional<files::CopyPart>& part);
  Result<Bytes> go_on(const ApplyFiles& job);
  Status go_on_with_directory(const ApplyFiles& job, FilesTaken* done);

  files::Home& home_;
  ApplyFiles first_;  // the job that began this round
  files::CopyList list_;
  std::unique_ptr<files::Repair> repair_;  // at most one of these three is set
  std::unique_ptr<files::Copy> copy_;
  std::unique_ptr<files::DirectoryCopy> directory_;
};

}  // namespace raftcs::server
