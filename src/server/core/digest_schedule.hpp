// digest_schedule.hpp: decides at which marks a replica computes a digest of its state.
//
// A digest may encode the whole state, and commands wait meanwhile. So cluster time is divided into
// windows that are much longer than the last digest took, and only the first mark of a window gets
// one. Members measure different costs, but all windows are powers of two: the marks that the
// slowest member picks are picked by all others too.
#pragma once

#include <bit>
#include <functional>
#include <optional>
#include <utility>

#include "rsm/machine.hpp"

namespace raftcs::server {

// A replica offers this many, so that members with different windows have one in common.
constexpr size_t kDigestsKept = 8;

class DigestSchedule {
 public:
  // Without a clock, every mark gets a digest.
  void set_clock(std::function<Mono()> clock) { clock_ = std::move(clock); }

  template <class Machine>
  std::optional<rsm::Digest> at_mark(const Machine& machine) {
    const auto time_ns = static_cast<uint64_t>(machine.time().ns);
    const uint64_t before_ns = std::exchange(last_mark_ns_, time_ns);
    if (!clock_) return machine.digest();
    if (window_ns_ != 0 && time_ns / window_ns_ == before_ns / window_ns_) return std::nullopt;
    const Mono begun = clock_();
    const std::optional<rsm::Digest> digest = machine.digest();
    window_ns_ = std::bit_ceil(kWindowPerCost * static_cast<uint64_t>(clock_() - begun));
    return digest;
  }

 private:
  static constexpr uint64_t kWindowPerCost = 64;  // below 2 %, also while the state grows

  std::function<Mono()> clock_;
  uint64_t last_mark_ns_ = 0, window_ns_ = 0;
};

}  // namespace raftcs::server
