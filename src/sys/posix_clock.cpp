// posix_clock.cpp: the clocks of the operating system. clock_gettime cannot fail for
// these clocks, and a vDSO call costs some 20 ns, so nothing is cached.
#include <time.h>

#include <algorithm>

#include "sys/clock.hpp"

namespace raftcs::sys {
namespace {

// Longer than any process lives; keeps sums of nanoseconds in range.
constexpr int64_t kTimeoutMsMax = int64_t{1} << 40;

int64_t read_ns(clockid_t clock) {
  timespec now{};
  ::clock_gettime(clock, &now);
  return static_cast<int64_t>(now.tv_sec) * kNsPerSecond + now.tv_nsec;
}

}  // namespace

Mono mono_now() { return Mono{read_ns(CLOCK_MONOTONIC)}; }

Mono mono_in_ms(int64_t timeout_ms) {
  return mono_now() + std::min(timeout_ms, kTimeoutMsMax) * kNsPerMs;
}

Mono boot_now() { return Mono{read_ns(CLOCK_BOOTTIME)}; }

int64_t wall_now_ns() { return read_ns(CLOCK_REALTIME); }

DurationNs wall_offset_ns() {
  for (int tries = 1;; ++tries) {  // the thread may be preempted between the two clocks
    const Mono before = mono_now();
    const int64_t wall_ns = wall_now_ns();
    const Mono after = mono_now();
    if (after - before < kNsPerMs || tries == 3) return wall_ns - after.ns;
  }
}

}  // namespace raftcs::sys
