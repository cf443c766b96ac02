// archive_format.hpp: the log archive that `raftcs backup --follow` writes.
//
// One file: a head (magic, format, cluster, checksum), then parts, each with entries and the wall
// time at which they were known to be committed. docs/internals/storage-format.md has the
// table. Each run of the archiver writes files of its own and only appends, so the last part of any
// file may be cut.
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
  int64_t wall_ms = 0;  // since 1970, by the clock of who asked for them
  std::vector<raft::Entry> entries;
};

Bytes encode_archive_head(const Uuid& cluster);
// Requires: entries without a gap, at least one.
Bytes encode_archive_part(const ArchivePart& part);

class ArchiveFile {
 public:
  // Does the file begin as one of these?
  static bool is_one(sys::FileSystem& fs, const std::string& path);
  // VERSION_MISMATCH: of a later format. CORRUPT: its head is damaged.
  static Result<ArchiveFile> open(sys::FileSystem& fs, const std::string& path);

  const Uuid& cluster() const { return cluster_; }
  // In order; nothing at the end of what is whole. CORRUPT: damage, and where.
  Result<std::optional<ArchivePart>> next();
  // Known at the end: the last part was not finished.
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
