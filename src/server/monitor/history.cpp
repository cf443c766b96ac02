// history.cpp: see history.hpp.
#include "server/monitor/history.hpp"

namespace raftcs::server {
namespace {

constexpr size_t kPointsMax = 300;

double ms(double seconds) { return seconds * 1000; }

}  // namespace

// Samples are assumed to be spread evenly within a bucket.
double quantile(double part, const Histogram& before, const Histogram& now) {
  const uint64_t count = now.count() - before.count();
  const double wanted = part * static_cast<double>(count);
  double up_to = 0, low = 0;
  for (size_t i = 0; i < Histogram::kBounds.size(); ++i) {
    const double high = static_cast<double>(Histogram::kBounds[i]) / kNsPerSecond;
    const double here = static_cast<double>(now.counts()[i] - before.counts()[i]);
    if (here > 0 && up_to + here >= wanted) return low + (high - low) * (wanted - up_to) / here;
    up_to += here;
    low = high;
  }
  return count == 0 ? 0 : low;
}

void History::add(const Facts& f) {
  const DurationNs passed = f.at - begun_;
  if (has_begun_ && passed < kStepNs) return;
  const uint64_t commands = f.timings.commands.count(), queries = f.timings.queries.count();
  const uint64_t entries = f.counters.entries_applied;
  if (has_begun_) {
    const double per_s = static_cast<double>(kNsPerSecond) / static_cast<double>(passed);
    Point p;
    p.commands_per_s = static_cast<double>(commands - commands_) * per_s;
    p.queries_per_s = static_cast<double>(queries - queries_) * per_s;
    p.entries_per_s = static_cast<double>(entries - entries_) * per_s;
    p.command_p50_ms = ms(quantile(0.5, timings_.commands, f.timings.commands));
    p.command_p99_ms = ms(quantile(0.99, timings_.commands, f.timings.commands));
    p.query_p99_ms = ms(quantile(0.99, timings_.queries, f.timings.queries));
    p.log_write_p99_ms = ms(quantile(0.99, timings_.log_writes, f.timings.log_writes));
    points_.push_back(p);
    if (points_.size() > kPointsMax) points_.pop_front();
  }
  has_begun_ = true;
  begun_ = f.at;
  commands_ = commands;
  queries_ = queries;
  entries_ = entries;
  timings_ = f.timings;
}

}  // namespace raftcs::server
