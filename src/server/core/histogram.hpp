// histogram.hpp: a histogram of durations.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::server {

class Histogram {
 public:
  // The inclusive upper bounds of the buckets. One further bucket counts longer durations.
  static constexpr std::array<DurationNs, 18> kBounds = {
      100'000,       250'000,       500'000,       1'000'000,      2'500'000,      5'000'000,
      10'000'000,    25'000'000,    50'000'000,    100'000'000,    250'000'000,    500'000'000,
      1'000'000'000, 2'500'000'000, 5'000'000'000, 10'000'000'000, 30'000'000'000, 120'000'000'000};
  using Counts = std::array<uint64_t, kBounds.size() + 1>;

  static size_t bucket_of(DurationNs took) {
    const auto at = std::lower_bound(kBounds.begin(), kBounds.end(), took);
    return static_cast<size_t>(at - kBounds.begin());
  }
  void add(DurationNs took, uint64_t times = 1) {
    counts_[bucket_of(took)] += times;
    count_ += times;
    sum_seconds_ +=
        static_cast<double>(took) / static_cast<double>(kNsPerSecond) * static_cast<double>(times);
  }

  const Counts& counts() const { return counts_; }
  uint64_t count() const { return count_; }
  double sum_seconds() const { return sum_seconds_; }

 private:
  Counts counts_{};
  uint64_t count_ = 0;
  double sum_seconds_ = 0;
};

}  // namespace raftcs::server
