// refused_queries.hpp: paces the queries of a service that has refused one for lack of room.
//
// Each answer makes room for one more query, so answers release the waiting ones, and a few extra
// to find out whether more fit. A timer releases some too, in case none is in flight.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "base/time.hpp"

namespace raftcs::client {

struct RefusedQueries {
  static constexpr uint32_t kAnswersPerExtra = 4, kProbes = 4;
  static constexpr DurationNs kProbeAgainNs = 100 * kNsPerMs;

  void answered(DurationNs took_ns) {
    latency_ns = took_ns;
    room += ++answers % kAnswersPerExtra == 0 ? 2 : 1;
  }
  void probe_if_due(Mono now) {
    if (now < probe_at) return;
    room = std::max(room, kProbes);
    probe_at = now + kProbeAgainNs;
  }

  std::map<uint64_t, uint64_t> waiting;  // correlation ids by operation; may be stale
  uint32_t room = 0, answers = 0;
  DurationNs latency_ns = 0;
  Mono probe_at = Mono::never();
};

}  // namespace raftcs::client
