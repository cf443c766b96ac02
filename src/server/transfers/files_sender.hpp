// files_sender.hpp: reads decoupled services' state files for other members and for backups.
//
// It opens the files separately, at a checkpoint. The service can therefore run concurrently,
// provided no later layer is merged (Replicas::pin).
//
// Threads: the snapshot thread.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "checkpoints/checkpoint_store.hpp"
#include "checkpoints/uncached_disk.hpp"
#include "server/core/jobs.hpp"
#include "server/core/library_record.hpp"
#include "server/core/state_files.hpp"

namespace raftcs::server {

class FilesSender {
 public:
  FilesSender(sys::FileSystem& fs, std::string directory)
      : fs_(fs), directory_(std::move(directory)) {}
  FilesWereRead read(const FilesRead& job);
  FilesScrubbed scrub(const FilesScrub& job);
  Result<std::optional<plugin::Edition>> library_record(ServiceNum service) const {
    return read_library_record(fs_, files_of(directory_, service));
  }
  bool has_any() const;  // whether any service has state files
  // Removes the files of dropped services, which remain if the process exited during the drop.
  // `there` lists the existing ones among the services up to `last`.
  FilesSwept sweep(const std::set<ServiceNum>& there, ServiceNum last);
  // Deletes the directories of an earlier process's trial instances. Requires: no trial runs.
  void remove_dead_trials();
  // Deletes a part of what services with their own directory have discarded.
  FilesSwept empty_trash();
  void close() {
    sent_.open.clear();
    scrubbed_.open.clear();
  }
  // The returned reader is valid until the next call.
  Result<files::CheckpointReader*> reader_of(ServiceNum service, const files::CheckpointId& id) {
    return reader_of(sent_, service, id);
  }
  // Like reader_of(), but reopens the files: open ones stay readable after they are deleted.
  Result<files::CheckpointReader*> reopen(ServiceNum service, const files::CheckpointId& id);

 private:
  struct Open {
    files::CheckpointId id;
    std::unique_ptr<files::CheckpointReader> reader;
    uint64_t used = 0;
  };
  struct Readers {
    sys::FileSystem& fs;
    std::map<ServiceNum, Open> open{};
  };
  Result<files::CheckpointReader*> reader_of(Readers& readers, ServiceNum service,
                                             const files::CheckpointId& id);
  Status answer(const FilesRead& job, FilesWereRead* done);
  FilesScrubbed scrub_slice(const FilesScrub& job);
  static Status read_again(files::CheckpointReader& reader, FilesScrubbed* done);

  sys::FileSystem& fs_;
  const std::string directory_;
  files::UncachedDisk uncached_{fs_};
  Readers sent_{fs_}, scrubbed_{uncached_};
  uint64_t uses_ = 0;
};

}  // namespace raftcs::server
