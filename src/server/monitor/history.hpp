// history.hpp: throughput and latency of the last minutes, a point each second.
#pragma once

#include <deque>

#include "server/monitor/facts.hpp"

namespace raftcs::server {

class History {
 public:
  struct Point {
    double commands_per_s = 0, queries_per_s = 0, entries_per_s = 0;
    // Latencies in milliseconds; 0 if there were no samples.
    double command_p50_ms = 0, command_p99_ms = 0, query_p99_ms = 0, log_write_p99_ms = 0;
  };
  static constexpr DurationNs kStepNs = kNsPerSecond;

  // Call this at least once a second. It adds a point when kStepNs has passed.
  void add(const Facts& facts);
  const std::deque<Point>& points() const { return points_; }  // the oldest first

 private:
  Mono begun_;
  bool has_begun_ = false;
  uint64_t commands_ = 0, queries_ = 0, entries_ = 0;
  Timings timings_;  // the timings at begun_
  std::deque<Point> points_;
};

// Returns the `part` quantile, in seconds, of the samples between the two histograms; 0 if none.
double quantile(double part, const Histogram& before, const Histogram& now);

}  // namespace raftcs::server
