// pace.hpp: how fast pages go to a disk that the log needs too.
//
// The system gathers what is written until it is synced, and a sync of the log then waits behind
// all of it. So pages go in runs of kRunBytes, and after each the disk rests as long as it worked.
//
// Threads: one.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.hpp"
#include "sys/file_system.hpp"

namespace raftcs::files {

class Pace {
 public:
  explicit Pace(bool shares_disk);  // false: it does nothing

  Status wrote(sys::File& file, size_t bytes);
  // Makes it empty from its end on. To free all its blocks at once keeps the disk as busy.
  void shrink(sys::File& file);

 private:
  void rest();

  const bool shares_disk_;
  Mono since_;
  size_t unsynced_ = 0;
};

}  // namespace raftcs::files
