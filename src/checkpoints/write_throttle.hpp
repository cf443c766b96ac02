// write_throttle.hpp: throttles page writes to a disk shared with the log.
//
// The kernel buffers writes until a sync, and a log sync then waits for all of them. So pages are
// written in runs of kRunBytes, each followed by an equally long pause. Throttling stops while
// commands dirty pages faster than that: otherwise each layer would be larger than the last,
// increasing disk usage and restart time.
//
// Threads: one.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/time.hpp"
#include "sys/file_system.hpp"

namespace raftcs::files {

class WriteThrottle {
 public:
  // Throttles only with `shares_disk`. `is_behind` may change at any time.
  WriteThrottle(bool shares_disk, const std::atomic<bool>& is_behind);

  Status wrote(sys::File& file, size_t bytes);
  // Truncates the file in steps. Freeing all its blocks at once would stall the disk too.
  void shrink(sys::File& file);

 private:
  void rest();

  const bool shares_disk_;
  const std::atomic<bool>& is_behind_;
  Mono since_;
  size_t unsynced_ = 0;
};

}  // namespace raftcs::files
