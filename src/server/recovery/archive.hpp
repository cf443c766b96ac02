// archive.hpp: the directory that `raftcs backup --follow` maintains, and its recovery points.
//
//   backup-<16 hex digits>   a backup at that entry
//   log-<16 hex digits>      archived log that begins with that entry
//
// The log continues across backups, so any later point is reachable from each unless there is a
// gap. A gap arises if the cluster compacts entries while the archiver is down; the archive then
// resumes at the next backup.
//
// Threads: none.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "config/moment.hpp"
#include "server/recovery/backup_check.hpp"

namespace raftcs::server {

class Archive {
 public:
  // NOT_FOUND: no backup is in there.
  static Result<Archive> open(sys::FileSystem& fs, const std::string& directory);

  // Of the first backup.
  Result<Uuid> cluster() const;

  // What a new cluster is to begin with: a backup and the entries behind it.
  struct Plan {
    CheckedBackup backup;
    config::Moment until;
    Index last;           // the last entry
    int64_t wall_ms = 0;  // its time
  };
  // All of it is read and checked. Without a moment: the last one there is. NOT_FOUND: it is not
  // in the archive; the text names those around it.
  Result<Plan> plan(const config::Moment& until, std::vector<std::string>* notes) const;
  using TakeFn = std::function<Status(std::vector<raft::Entry>)>;
  Status entries_of(const Plan& plan, const TakeFn& take) const;

  // Every byte is checked; what there is, as one JSON object. NOT_FOUND: the end of the archive
  // cannot be restored.
  Result<std::string> verify() const;

 private:
  struct File {
    std::string path;
    Index index;
  };
  struct Walk {  // over the entries behind a backup
    Index last;
    int64_t wall_ms = 0;
    Index gap_end;  // not 0: the entries between `last` and this one are missing ...
    int64_t gap_wall_ms = 0;
    bool is_all = false;     // nothing follows in the archive
    int64_t undated_ms = 0;  // not 0: no timestamp dates the next entry, which was archived then
  };
  explicit Archive(sys::FileSystem& fs) : fs_(fs) {}
  Index last_dated(const CheckedBackup& from, int64_t until_ms) const;
  Result<Walk> walk(const CheckedBackup& from, const config::Moment& until,
                    const TakeFn& take) const;
  Status check_reached(const Walk& walk, const config::Moment& until) const;

  sys::FileSystem& fs_;
  std::string directory_;
  std::vector<File> backups_, logs_;  // by index
};

// Of one file of archived log, as one JSON object: where whoever continues it has to go on.
Result<std::string> archived_log_json(sys::FileSystem& fs, const std::string& path);

}  // namespace raftcs::server
