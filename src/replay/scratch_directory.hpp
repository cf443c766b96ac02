// scratch_directory.hpp: where a replay runs the instances of a type with its own directory, so
// that the data directory stays unchanged.
#pragma once

#include <cstdlib>
#include <string>

#include "checkpoints/directory_root.hpp"
#include "raftcs_plugin.h"

namespace raftcs::replay {

class ScratchDirectory {
 public:
  ScratchDirectory() = default;
  ~ScratchDirectory() {
    if (offered_.path != nullptr) (void)files::remove_tree(*sys::posix_file_system(), path_);
  }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  Status create() {  // no effect the second time
    if (offered_.path != nullptr) return Status::ok();
    const char* const set = std::getenv("TMPDIR");
    const std::string parent = set != nullptr && *set != '\0' ? set : "/tmp";
    path_ = parent + "/raftcs-replay-XXXXXX";
    if (::mkdtemp(path_.data()) == nullptr)
      return {RAFTCS_ERR_IO, "cannot create a directory for the service's files in " + parent +
                                 "; set TMPDIR to a directory with room for them"};
    offered_.path = path_.c_str();
    return Status::ok();
  }
  const raftcs_directory_t* offered() const { return &offered_; }

 private:
  std::string path_;
  raftcs_directory_t offered_{sizeof(raftcs_directory_t), 0, nullptr};
};

}  // namespace raftcs::replay
