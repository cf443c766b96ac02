// archive_format.hpp: the log archive that `raftcs backup --follow` writes.
//
// One file: a head (magic, format, cluster, checksum), then parts, each with entries and the wall
// time at which they were known to be committed. docs/internals/storage-format.md has the
// table. Each run of the archiver writes files of its own and only appends, so the last part of any
// file may be truncated.
//
// Threads: none.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/uuid.hpp"
#include "raft/types.hpp"
#include "sys/file_system.hpp"

namespace raftcs::storage {

struct ArchivePart {
  int64_t wall_ms = 0;  // since 1970, by the archiver's clock
  std::vector<raft::Entry> entries;
};

Bytes encode_archive_head(const Uuid& cluster);
// Requires: at least one entry, and consecutive indexes.
Bytes encode_archive_part(const ArchivePart& part);

class ArchiveFile {
 public:
  // Returns true if the file starts with the archive magic.
  static bool is_one(sys::FileSystem& fs, const std::string& path);
  // VERSION_MISMATCH: the format is newer. CORRUPT: the header is corrupt.
  static Result<ArchiveFile> open(sys::FileSystem& fs, const std::string& path);

  const Uuid& cluster() const { return cluster_; }
  // Returns the next part, or nullopt after the last complete one. CORRUPT includes the offset.
  Result<std::optional<ArchivePart>> next();
  // True if the last part is incomplete. Valid once next() has returned nullopt.
  bool is_cut() const { return is_cut_; }

 private:
  ArchiveFile(std::string path, std::unique_ptr<sys::File> file, uint64_t size)
      : path_(std::move(path)), file_(std::move(file)), size_(size) {}
  Status damaged(const std::string& what) const;
  Result<bool> is_zero_from(uint64_t offset);
  Result<ArchivePart> decode(Bytes payload);

  std::string path_;
  std::unique_ptr<sys::File> file_;
  uint64_t size_ = 0;
  uint64_t at_ = 0;
  Uuid cluster_;
  Index last_;
  Term last_term_;
  bool is_cut_ = false;
};

}  // namespace raftcs::storage
