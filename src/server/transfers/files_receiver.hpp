// files_receiver.hpp: runs the rounds of a transfer (transfer.hpp) on the disk.
//
// Threads: the service's worker thread. Requires: no instance has the files open.
#pragma once

#include <memory>

#include "checkpoints/checkpoint_store.hpp"
#include "checkpoints/home.hpp"
#include "server/core/jobs.hpp"

namespace raftcs::server {

class FilesReceiver {
 public:
  explicit FilesReceiver(files::Home& home) : home_(home) {}
  FilesTaken take(const ApplyFiles& job);
  void end() { resume(std::nullopt); }

 private:
  void resume(const std::optional<files::CheckpointId>& next);
  Status begin(const files::ReceivePlan& plan, const Bytes& list);
  Status step(const ApplyFiles& job, FilesTaken* done);

  files::Home& home_;
  uint64_t round_ = 0;
  std::unique_ptr<files::CheckpointReceiver> receiver_;
};

}  // namespace raftcs::server
