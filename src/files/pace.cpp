// pace.cpp: see pace.hpp.
#include "files/pace.hpp"

#include <chrono>
#include <thread>

#include "files/page.hpp"
#include "sys/clock.hpp"

namespace raftcs::files {

Pace::Pace(bool shares_disk)
    : shares_disk_(shares_disk), since_(shares_disk ? sys::mono_now() : Mono()) {}

Status Pace::wrote(sys::File& file, size_t bytes) {
  unsynced_ += bytes;
  if (!shares_disk_ || unsynced_ < kRunBytes) return Status::ok();
  RCS_TRY(file.sync_data());
  unsynced_ = 0;
  rest();
  return Status::ok();
}

Status Pace::write_back(sys::File& file, uint64_t bytes) {
  for (uint64_t at = 0; shares_disk_ && at < bytes; at += kRunBytes) {
    RCS_TRY(file.write_back(at, kRunBytes));
    rest();
  }
  return Status::ok();
}

void Pace::rest() {
  std::this_thread::sleep_for(std::chrono::nanoseconds(sys::mono_now() - since_));
  since_ = sys::mono_now();
}

}  // namespace raftcs::files
