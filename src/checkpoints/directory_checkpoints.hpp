// directory_checkpoints.hpp: the CheckpointStore of a service's own directory.
#pragma once

#include "checkpoints/directory_root.hpp"
#include "checkpoints/stream.hpp"

namespace raftcs::files {

class DirectoryCheckpoints final : public CheckpointStore {
 public:
  DirectoryCheckpoints(sys::FileSystem& fs, const Where& where)
      : fs_(fs), root_(DirectoryRoot::of(where)) {}

  Result<std::unique_ptr<CheckpointReader>> open(const CheckpointId& id) override;
  Result<std::unique_ptr<CheckpointReceiver>> receive(CopyList list, const ReceivePlan& plan,
                                                      const Bounds& bounds) override;
  Status restore(uint64_t index, const Stream& stream) override;
  void set_suspect(bool is_corrupt) override { root_.set_suspect(fs_, is_corrupt); }
  static Result<uint64_t> digest_of(const Stream& stream);

 private:
  sys::FileSystem& fs_;
  const DirectoryRoot root_;
};

}  // namespace raftcs::files
