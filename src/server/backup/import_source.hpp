// import_source.hpp: the directory of a closed database, which an import copies and never changes.
//
// Threads: none.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "sys/file_system.hpp"

namespace raftcs::server {

class ImportSource {
 public:
  // INVALID_ARGUMENT: it has no file, or has a symbolic link or special file.
  static Result<ImportSource> open(sys::FileSystem& fs, const std::string& path);

  uint64_t bytes() const;
  // Fills the empty directory `to`, without syncing it. BAD_STATE: the source has changed since
  // open().
  Status copy_to(const std::string& to) const;

 private:
  using Entries = std::map<std::string, sys::FileInfo>;  // by relative path

  ImportSource(sys::FileSystem& fs, std::string path) : fs_(&fs), path_(std::move(path)) {}
  Status scan(const std::string& prefix, Entries* entries) const;
  Status copy_file(const std::string& name, uint64_t size, const std::string& to) const;
  Status check_unchanged() const;
  Status changed(const std::string& name) const;

  sys::FileSystem* fs_;
  std::string path_;
  Entries entries_;
};

}  // namespace raftcs::server
