// piece_window.hpp: how many bytes of a directory's checkpoint may be in flight.
//
// Heartbeats queue behind the pieces, so the window follows the time that a whole window takes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/part_size.hpp"

namespace raftcs::server {

class PieceWindow {
 public:
  PieceWindow() = default;
  explicit PieceWindow(uint64_t bytes_max)
      : bytes_max_(bytes_max), bytes_(std::min(kSmallestPartBytes, bytes_max)) {}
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
    const uint64_t next = next_part_bytes(bytes_, now - since_, latency_ns, election_ns);
    // Small files say nothing about the room on the link.
    if (next < bytes_ || 2 * received_bytes_ >= bytes_) bytes_ = std::min(next, bytes_max_);
  }

 private:
  uint64_t bytes_max_ = 0, bytes_ = 0;
  size_t in_flight_ = 0, awaited_ = 0;  // pieces: all, and those that the measurement waits for
  uint64_t received_bytes_ = 0;
  Mono since_;
};

}  // namespace raftcs::server
