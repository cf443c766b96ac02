// storage_latency.hpp: how long each voter takes to store an entry, as its leader sees it.
//
// Measured from the event-loop iteration that sends the entry to all voters and the local disk,
// until it is known to be durable. This includes network latency, so a follower can look slower
// than its disk, never faster. Medians are used because every disk stalls occasionally.
//
// Threads: none.
#pragma once

#include <array>
#include <map>
#include <vector>

#include "base/strong_id.hpp"
#include "base/time.hpp"

namespace raftcs::server {

class StorageLatency {
 public:
  static constexpr size_t kSamples = 16;  // window size; a median needs a full window

  void clear();
  // Call this in each event-loop iteration with the last log index. Returns whether a measurement
  // is in progress or should start.
  bool wants(Index last, Mono now);
  // Starts timing entry `last`. Requires: wants() returned true, and !is_followed().
  void sent(Index last, const std::vector<NodeId>& voters, Mono now);
  void stored(NodeId voter, Index up_to, Mono now);
  // Ends the measurement and returns true if all voters have the entry, or if it has timed out.
  bool finish(Mono now);

  bool is_followed() const { return followed_ != Index(); }
  DurationNs typical_ns(NodeId voter) const;  // the median; 0 if not known yet
  NodeId quickest() const;                    // 0 if no voter has enough samples yet
  // Returns whether the voter is currently many times slower than the fastest, and slow enough to
  // matter.
  bool is_slow(NodeId voter) const;

 private:
  struct Times {
    std::array<DurationNs, kSamples> last{};
    size_t count = 0;  // total number of samples
    bool awaited = false;
    void add(DurationNs took) { last[count++ % kSamples] = took; }
  };

  std::map<NodeId, Times> voters_;
  Index followed_;  // the entry being timed; 0 if none
  Index seen_;      // the last log index in the previous iteration
  Mono began_;
};

}  // namespace raftcs::server
