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
  static constexpr size_t kSamples = 16;  // so many are needed, and remembered

  void clear();
  // Told each turn how far the log goes: has an entry just left that is to be followed, or is one?
  bool wants(Index last, Mono now);
  // Requires: wanted, and none is followed.
  void sent(Index last, const std::vector<NodeId>& voters, Mono now);
  void stored(NodeId voter, Index up_to, Mono now);
  // The entry that is followed has reached all, or has taken too long: true, and its times count.
  bool finish(Mono now);

  bool is_followed() const { return followed_ != Index(); }
  DurationNs typical_ns(NodeId voter) const;  // 0: not known yet
  NodeId quickest() const;                    // none: nobody is known yet
  // Takes many times as long as the quickest one, still, and long enough to matter.
  bool is_slow(NodeId voter) const;

 private:
  struct Times {
    std::array<DurationNs, kSamples> last{};
    size_t count = 0;  // ever
    bool awaited = false;
    void add(DurationNs took) { last[count++ % kSamples] = took; }
  };

  std::map<NodeId, Times> voters_;
  Index followed_;  // 0: none is
  Index seen_;      // the end of the log in the last turn
  Mono began_;
};

}  // namespace raftcs::server
