// page_checkpoints.hpp: the CheckpointStore of state files.
#pragma once

#include <utility>

#include "checkpoints/copy.hpp"
#include "checkpoints/stream.hpp"

namespace raftcs::files {

class PageCheckpoints final : public CheckpointStore {
 public:
  PageCheckpoints(sys::FileSystem& fs, Where where) : fs_(fs), where_(std::move(where)) {}

  Result<std::unique_ptr<CheckpointReader>> open(const CheckpointId& id) override;
  Result<std::unique_ptr<CheckpointReceiver>> receive(CopyList list, const ReceivePlan& plan,
                                                      const Bounds& bounds) override;
  Status restore(uint64_t index, const Stream& stream) override;
  void set_suspect(bool) override {}  // every read of a page verifies it
  static Result<uint64_t> digest_of(const Stream& stream);

 private:
  sys::FileSystem& fs_;
  const Where where_;
};

}  // namespace raftcs::files
