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
#include "server/backup/backup_check.hpp"

namespace raftcs::server {

class Archive {
 public:
  // Returns NOT_FOUND if the directory holds no backup.
  static Result<Archive> open(sys::FileSystem& fs, const std::string& directory);

  // Returns the cluster id of the first backup.
  Result<Uuid> cluster() const;
  // Whether any backup is of a secured cluster. The log after an earlier one may hold its data.
  bool is_secured() const;

  // The initial state of a restored cluster: a backup and the entries after it.
  struct Plan {
    CheckedBackup backup;
    config::Moment until;
    Index last;           // the last entry
    int64_t wall_ms = 0;  // the wall time of that entry
  };
  // Reads and verifies everything that the restore needs. An empty `until` means the latest point.
  // Returns NOT_FOUND, naming the nearest points, if the archive does not cover `until`.
  Result<Plan> plan(const config::Moment& until, std::vector<std::string>* notes) const;
  using TakeFn = std::function<Status(std::vector<raft::Entry>)>;
  Status entries_of(const Plan& plan, const TakeFn& take) const;

  // Verifies every byte, and describes the archive as a JSON object. Returns NOT_FOUND if the end
  // of the archive cannot be restored.
  Result<std::string> verify() const;

 private:
  struct File {
    std::string path;
    Index index;
  };
  struct Walk {  // the result of scanning the entries after a backup
    Index last;
    int64_t wall_ms = 0;
    Index gap_end;  // if not 0, the entries between `last` and this one are missing
    int64_t gap_wall_ms = 0;
    int64_t archived_ms = 0;  // the latest archive time of the scanned entries
    int64_t undated_ms = 0;   // archive time of the next entry, if no timestamp dates it
  };
  explicit Archive(sys::FileSystem& fs) : fs_(fs) {}
  Index last_dated(const CheckedBackup& from, int64_t until_ms) const;
  Result<Walk> walk(const CheckedBackup& from, const config::Moment& until,
                    const TakeFn& take) const;
  Status check_reached(const Walk& walk, const config::Moment& until) const;

  sys::FileSystem& fs_;
  std::string directory_;
  std::vector<File> backups_, logs_;  // sorted by index
};

// Describes one archived log file as a JSON object, with the position where archiving resumes.
Result<std::string> archived_log_json(sys::FileSystem& fs, const std::string& path);

}  // namespace raftcs::server
