// checked_files.hpp: the file system of a call that works on a data directory without a node.
#pragma once

#include <memory>

#include "sys/gated_file_system.hpp"

namespace raftcs::capi {

// Owns the checks of the calling thread while it exists. After a failed one it writes nothing.
class CheckedFiles {
 public:
  sys::FileSystem& operator*() const { return *files_; }
  // Returns the failed check if there is one, and otherwise `status`.
  Status result(Status status) const {
    RCS_TRY(checks_->status());
    return status;
  }

 private:
  const std::shared_ptr<CheckSink> checks_ = std::make_shared<CheckSink>();
  const CheckScope scope_{checks_.get()};
  const std::unique_ptr<sys::FileSystem> files_ =
      sys::gate_writes(sys::posix_file_system(), checks_);
};

}  // namespace raftcs::capi
