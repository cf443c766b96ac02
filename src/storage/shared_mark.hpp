// shared_mark.hpp: records whether this node's cluster has ever had other members.
//
// A log that lost its tail may also have lost the configuration that listed them. So a permanent
// marker file is synced before the first such configuration. A node without it may continue alone
// with its remaining log: no other node can have more entries or become leader.
//
// Threads: the log thread only.
#pragma once

#include <string>

#include "storage/data_dir.hpp"

namespace raftcs::storage {

constexpr char kSharedName[] = "shared";

class SharedMark {
 public:
  SharedMark(sys::FileSystem& fs, std::string directory, NodeId self)
      : fs_(fs), directory_(std::move(directory)), self_(self) {}

  // Creates the marker if it is needed in a directory of an earlier release, which wrote none.
  Status open(const raft::BootImage& image);
  // Creates the marker if `batch` lists other members. NO_SPACE: nothing was written.
  Status before(const WriteBatch& batch);

 private:
  bool names_others(const raft::Membership& membership) const;
  bool names_others(const std::vector<raft::Entry>& entries) const;
  Status make();

  sys::FileSystem& fs_;
  const std::string directory_;
  const NodeId self_;
  bool made_ = false;
};

Result<bool> is_shared(sys::FileSystem& fs, const std::string& directory);

}  // namespace raftcs::storage
