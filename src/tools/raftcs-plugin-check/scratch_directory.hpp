// scratch_directory.hpp: where the instances and checkpoints of a type with its own directory are
// during one check.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

#include "raftcs_plugin.h"

namespace plugin_check {

inline bool has_directory(const raftcs_sm_type_t& type) {
  return (type.flags & RAFTCS_SM_OWN_DIRECTORY) != 0;
}

class ScratchDirectory {
 public:
  explicit ScratchDirectory(const raftcs_sm_type_t& type) {
    if (!has_directory(type)) return;
    std::error_code error;
    path_ = std::filesystem::temp_directory_path(error) / "raftcs-check-XXXXXX";
    if (error || ::mkdtemp(path_.data()) == nullptr) path_.clear();
  }
  ~ScratchDirectory() {
    std::error_code ignored;
    if (!path_.empty()) std::filesystem::remove_all(path_, ignored);
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }  // empty if none is needed, or none was made

 private:
  std::string path_;
};

}  // namespace plugin_check
