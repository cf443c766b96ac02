// transfer_window.hpp: how many bytes of a checkpoint may be in flight.
//
// Heartbeats queue behind the pieces, so the window follows the time that a whole window takes. A
// request for a directory's piece that times out is repeated with all others, so that window starts
// small, and on a very slow link it stays below the smallest part of other transfers.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/part_size.hpp"

namespace raftcs::server {

class TransferWindow {
 public:
  static constexpr uint64_t kFirstBytes = 8 << 10, kBytesMin = 4 << 10;
  static constexpr DurationNs kWindowMaxNs = kNsPerSecond;  // half of the timeout of a request

  TransferWindow() = default;
  explicit TransferWindow(uint64_t bytes_max)
      : bytes_max_(bytes_max), bytes_(std::min(kFirstBytes, bytes_max)) {}
  // For one request at a time, which is all that a timeout repeats.
  static TransferWindow of_one_part(uint64_t bytes_max) {
    TransferWindow window(bytes_max);
    window.bytes_ = window.bytes_min_ = kSmallestPartBytes;
    return window;
  }
  uint64_t bytes() const { return bytes_; }

  void asked(size_t pieces, Mono now) {
    in_flight_ += pieces;
    if (awaited_ > 0) return;
    awaited_ = in_flight_;
    since_ = now;
    received_bytes_ = 0;
  }
  void answered(uint64_t piece_bytes, DurationNs latency_ns, DurationNs election_ns, Mono now) {
    if (in_flight_ == 0) return;  // a duplicate
    --in_flight_;
    received_bytes_ += piece_bytes;
    if (awaited_ == 0 || --awaited_ > 0) return;
    measured(received_bytes_, now - since_, latency_ns, election_ns);
  }
  void measured(uint64_t received_bytes, DurationNs took_ns, DurationNs latency_ns,
                DurationNs election_ns) {
    took_ns = std::max<DurationNs>(took_ns, 1);
    const double share =
        static_cast<double>(latency_ns + kWindowMaxNs) / static_cast<double>(took_ns);
    const auto in_time_bytes = static_cast<uint64_t>(
        std::min(share * static_cast<double>(received_bytes), 2.0 * static_cast<double>(bytes_)));
    const uint64_t next = std::min(next_part_bytes(bytes_, took_ns, latency_ns, election_ns),
                                   std::max(in_time_bytes, share < 1 ? bytes_min_ : bytes_));
    // Small files say nothing about the room on the link.
    if (next < bytes_ || 2 * received_bytes >= bytes_) bytes_ = std::min(next, bytes_max_);
  }

 private:
  uint64_t bytes_max_ = 0, bytes_min_ = kBytesMin, bytes_ = 0;
  size_t in_flight_ = 0, awaited_ = 0;  // pieces: all, and those that the measurement waits for
  uint64_t received_bytes_ = 0;
  Mono since_;
};

}  // namespace raftcs::server
