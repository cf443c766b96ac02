// uncached_disk.hpp: a read-only view of a disk whose reads bypass the page cache, for scrubbing.
#pragma once

#include "checkpoints/no_disk.hpp"

namespace raftcs::files {

class UncachedDisk final : public NoDisk {
 public:
  explicit UncachedDisk(sys::FileSystem& disk) : disk_(disk) {}

  Result<std::unique_ptr<sys::File>> open(const std::string& path, sys::OpenMode mode) override {
    if (mode != sys::OpenMode::read) return NoDisk::open(path, mode);
    RCS_ASSIGN(file, disk_.open(path, mode));
    file->bypass_cache();
    return file;
  }
  Result<bool> exists(const std::string& path) override { return disk_.exists(path); }
  Result<sys::FileInfo> info(const std::string& path) override { return disk_.info(path); }
  Result<std::vector<std::string>> list(const std::string& directory) override {
    return disk_.list(directory);
  }

 private:
  sys::FileSystem& disk_;
};

}  // namespace raftcs::files
