// write_throttle.cpp: see write_throttle.hpp.
#include "checkpoints/write_throttle.hpp"

#include <chrono>
#include <thread>

#include "checkpoints/page.hpp"
#include "sys/clock.hpp"

namespace raftcs::files {
namespace {

constexpr size_t kHurriedRuns = 16;  // runs per sync while is_behind_

}  // namespace

WriteThrottle::WriteThrottle(bool shares_disk, const std::atomic<bool>& is_behind)
    : shares_disk_(shares_disk),
      is_behind_(is_behind),
      since_(shares_disk ? sys::mono_now() : Mono()) {}

Status WriteThrottle::wrote(sys::File& file, size_t bytes) {
  unsynced_ += bytes;
  if (!shares_disk_ || unsynced_ < (is_behind_ ? kHurriedRuns : 1) * kRunBytes) return Status::ok();
  RCS_TRY(file.sync_data());
  unsynced_ = 0;
  rest();
  return Status::ok();
}

// After an error, the remaining space is freed when the file is closed.
void WriteThrottle::shrink(sys::File& file) {
  const Result<uint64_t> size = shares_disk_ ? file.size() : Result<uint64_t>(0);
  for (uint64_t left = size ? *size : 0; left > kRunBytes; rest()) {
    left -= kRunBytes;
    if (!file.truncate(left).is_ok()) return;
  }
}

void WriteThrottle::rest() {
  if (!is_behind_) std::this_thread::sleep_for(std::chrono::nanoseconds(sys::mono_now() - since_));
  since_ = sys::mono_now();
}

}  // namespace raftcs::files
