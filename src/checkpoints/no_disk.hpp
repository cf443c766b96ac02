// no_disk.hpp: acts as a full disk with no files, so all data stays in memory.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "sys/file_system.hpp"

namespace raftcs::files {

class NoDisk : public sys::FileSystem {
 public:
  Result<std::unique_ptr<sys::File>> open(const std::string& path, sys::OpenMode) override {
    return none(path);
  }
  Result<bool> exists(const std::string&) override { return false; }
  Status make_directories(const std::string&) override { return Status::ok(); }
  Result<std::vector<std::string>> list(const std::string&) override {
    return std::vector<std::string>();
  }
  Status rename(const std::string& from, const std::string&) override { return none(from); }
  Status remove(const std::string& path) override { return none(path); }
  Status sync_directory(const std::string&) override { return Status::ok(); }
  Result<uint64_t> free_bytes(const std::string&) override { return uint64_t{0}; }
  Result<std::unique_ptr<Lock>> lock(const std::string& directory) override {
    return none(directory);
  }

 private:
  static Status none(const std::string& path) {
    return {RAFTCS_ERR_NO_SPACE, "there is no disk for " + path};
  }
};

}  // namespace raftcs::files
