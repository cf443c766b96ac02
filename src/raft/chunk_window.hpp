// chunk_window.hpp: the unacknowledged chunks of a snapshot, and how many bytes they may have.
//
// The window must cover a round trip to fill a long link. But heartbeats and commands queue behind
// it. So it is what the link delivers in little more than its shortest round trip.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/part_size.hpp"
#include "base/time.hpp"

namespace raftcs::raft {

class ChunkWindow {
 public:
  // A receiver buffers as much while it writes.
  static constexpr uint64_t kBytesMax = 8 << 20;
  static constexpr size_t kChunksMax = 64;

  ChunkWindow() = default;
  ChunkWindow(uint64_t offset, uint64_t chunk_bytes_max)
      : begin_(offset), chunk_bytes_max_(chunk_bytes_max), bytes_(smallest_bytes()) {}

  uint64_t begin() const { return begin_; }  // the receiver has all bytes before this offset
  uint64_t end() const { return sent_.empty() ? begin_ : sent_.back().end; }
  size_t count() const { return sent_.size(); }

  // The size of the next chunk, or 0 if the window is full.
  uint64_t room_bytes() const {
    const uint64_t room = bytes_ - std::min(bytes_, end() - begin_);
    if (count() == kChunksMax || room < std::min(chunk_bytes_max_, bytes_ / 8)) return 0;
    return std::min({room, chunk_bytes_max_, std::max(kSmallestPartBytes, bytes_ / 4)});
  }

  void add(uint64_t bytes, Mono now) {
    sent_.push_back({.end = end() + bytes, .flight_bytes = end() + bytes - begin_, .at = now});
  }

  // Returns false, and changes nothing, if no chunk ends at `offset`.
  bool acknowledge(uint64_t offset, Mono now, DurationNs election_ns) {
    const auto chunk = std::ranges::find(sent_, offset, &Sent::end);
    if (chunk == sent_.end()) return false;
    resize(*chunk, std::max<DurationNs>(now - chunk->at, 1), election_ns);
    sent_.erase(sent_.begin(), chunk + 1);
    begin_ = offset;
    return true;
  }

 private:
  struct Sent {
    uint64_t end = 0;
    uint64_t flight_bytes = 0;  // unacknowledged when it was sent, including its own
    Mono at;
  };

  uint64_t smallest_bytes() const { return std::min(kSmallestPartBytes, chunk_bytes_max_); }

  void resize(const Sent& chunk, DurationNs took_ns, DurationNs election_ns) {
    // The smallest window measures the link again, because the route may have become longer.
    if (chunk.flight_bytes <= smallest_bytes() || took_ns < shortest_ns_) shortest_ns_ = took_ns;
    const DurationNs goal_ns = shortest_ns_ + std::max(election_ns / 4, shortest_ns_ / 2);
    const double factor = static_cast<double>(goal_ns) / static_cast<double>(took_ns);
    const auto fitting_bytes = static_cast<uint64_t>(
        std::min(factor * static_cast<double>(chunk.flight_bytes), double{kBytesMax}));
    bytes_ = took_ns <= goal_ns ? std::clamp(fitting_bytes, bytes_, bytes_ + chunk.end - begin_)
                                : std::clamp(fitting_bytes, smallest_bytes(), bytes_);
  }

  uint64_t begin_ = 0, chunk_bytes_max_ = 0, bytes_ = 0;
  DurationNs shortest_ns_ = INT64_MAX;
  std::vector<Sent> sent_;
};

}  // namespace raftcs::raft
