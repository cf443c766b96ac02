// pace.hpp: how fast pages go to a disk that the log needs too.
//
// The system gathers what is written until it is synced, and a sync of the log then waits behind
// all of it. So pages go in runs of kRunBytes, and after each the disk rests as long as it worked.
// But not while commands change pages faster than that: then each layer would be larger than the
// one before, and with it the space on the disk and the time of a restart.
//
// Threads: one.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/time.hpp"
#include "sys/file_system.hpp"

namespace raftcs::files {

class Pace {
 public:
  // Without `shares_disk` it does nothing. `is_behind` may change meanwhile.
  Pace(bool shares_disk, const std::atomic<bool>& is_behind);

  Status wrote(sys::File& file, size_t bytes);
  // Makes it empty from its end on. To free all its blocks at once keeps the disk as busy.
  void shrink(sys::File& file);

 private:
  void rest();

  const bool shares_disk_;
  const std::atomic<bool>& is_behind_;
  Mono since_;
  size_t unsynced_ = 0;
};

}  // namespace raftcs::files
