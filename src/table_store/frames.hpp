// frames.hpp: hands out runs of frames of a Memory, and returns free frames to the system.
//
// Adjacent free runs merge, so what one size frees serves any other. A free frame stays resident as
// a spare, which saves a page fault when it is used again. Once there are too many spares, a sweep
// discards all of them, so that spares which no write can use do not displace the useful ones.
//
// Threads: one. All sizes are multiples of kFrameBytes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "table_store/memory.hpp"

namespace raftcs::store {

class Frames {
 public:
  explicit Frames(Memory& memory) : memory_(memory) {}

  // Makes sure that a run of `run_bytes` can be taken, and then `more_bytes` in single frames.
  Status reserve(uint64_t run_bytes, uint64_t more_bytes);
  Offset take(uint64_t bytes);
  void release(Offset offset, uint64_t bytes);
  // One short step of a sweep, if one is due or in progress. Returns false if there was no work.
  bool trim(uint64_t spare_bytes_max);

  bool needs_trim(uint64_t spare_bytes_max) const {
    return sweep_at_ || spare_bytes_ + recent_.size() * kFrameBytes > spare_bytes_max;
  }
  bool has_run(uint64_t bytes) const;
  uint64_t taken_bytes() const { return taken_bytes_; }
  uint64_t free_bytes() const { return total_bytes_ - taken_bytes_; }

 private:
  using Runs = std::map<Offset, uint64_t>;  // the end of each run, and its size

  Status add_segment();
  Offset take_from_run(uint64_t bytes);
  void add_run(Offset offset, uint64_t bytes);
  void add_spare_run(Offset offset, uint64_t bytes);
  void resize_run(Runs::iterator run, uint64_t bytes);
  void merge_recent();

  Memory& memory_;
  std::vector<Offset> recent_;  // single spares outside of any run, for quick copies of pages
  Runs runs_;                   // free; none spans two segments
  std::set<std::pair<uint64_t, Offset>> by_size_;  // the same runs
  std::vector<uint8_t> is_spare_;                  // for each frame: 1 if it is a spare in a run
  std::optional<size_t> sweep_at_;                 // the next frame of the sweep in progress
  uint64_t total_bytes_ = 0;
  uint64_t taken_bytes_ = 0;
  uint64_t spare_bytes_ = 0;  // in runs
};

}  // namespace raftcs::store
