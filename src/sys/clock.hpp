// clock.hpp: the only place that reads a clock.
#pragma once

#include "base/time.hpp"

namespace raftcs::sys {

Mono mono_now();                      // CLOCK_MONOTONIC
Mono mono_in_ms(int64_t timeout_ms);  // from now on, however long
Mono boot_now();                      // CLOCK_BOOTTIME: goes on while the machine sleeps; for ages
int64_t wall_now_ns();                // CLOCK_REALTIME; for people (log lines), never for decisions
DurationNs wall_offset_ns();          // CLOCK_REALTIME minus CLOCK_MONOTONIC

}  // namespace raftcs::sys
