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

#include "server/core/jobs.hpp"
#include "server/core/library_record.hpp"
#include "state_files/store.hpp"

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
  // `there` lists the existing services.
  void sweep(const std::set<ServiceNum>& there);
  void close() { open_.clear(); }
  // The returned store is valid until the next call.
  Result<files::Store*> store_of(ServiceNum service, Index at);
  // Like store_of(), but reopens the files: an open store stays readable after they are deleted.
  Result<files::Store*> open_anew(ServiceNum service, Index at);

 private:
  struct Open {
    Index at;
    std::unique_ptr<files::Store> store;
    uint64_t used = 0;
  };
  Status answer(const FilesRead& job, FilesWereRead* done);
  static Status read_again(files::Store& store, FilesScrubbed* done);

  sys::FileSystem& fs_;
  const std::string directory_;
  std::map<ServiceNum, Open> open_;
  uint64_t uses_ = 0;
};

}  // namespace raftcs::server
