// replica_totals.hpp: sums and minima over all replicas, which are updated when one of them
// changes.
//
// The event loop needs these in each iteration, and an idle replica must cost it nothing.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <ranges>
#include <set>
#include <utility>

#include "base/strong_id.hpp"
#include "base/time.hpp"

namespace raftcs::server {

class ReplicaTotals {
 public:
  enum Sum : uint8_t {
    kUnproposed,  // These count replicas.
    kWantPresence,
    kWantSnapshot,
    kWantSnapshotForSpace,
    kSuperseded,
    kSupersededBytes,  // These add up the services with their own directory.
    kBacklogBytes,
    kDueBytes,
    kDirectoryBytes,
    kSumCount
  };
  struct Share {
    Mono next = Mono::never();
    LogTime timer = LogTime::never();
    std::array<uint64_t, kSumCount> sums{};
  };

  void set(ServiceNum service, const Share& share) {
    Entry& entry = entries_[service];
    for (size_t i = 0; i < kSumCount; ++i) sums_[i] += share.sums[i] - entry.share.sums[i];
    replace(next_, {entry.share.next, service}, share.next);
    replace(timers_, {entry.share.timer, service}, share.timer);
    replace(changes_, {entry.revision, service}, ++revision_);
    entry = {share, revision_};
  }
  void erase(ServiceNum service) {
    set(service, {});
    next_.erase({Mono::never(), service});
    timers_.erase({LogTime::never(), service});
    changes_.erase({revision_, service});
    entries_.erase(service);
  }

  uint64_t operator[](Sum which) const { return sums_[which]; }
  Mono next() const { return next_.empty() ? Mono::never() : next_.begin()->first; }
  LogTime timer() const { return timers_.empty() ? LogTime::never() : timers_.begin()->first; }
  uint64_t revision() const { return revision_; }  // rises with each change
  auto changed_since(uint64_t revision) const {
    return std::ranges::subrange(changes_.lower_bound({revision + 1, {}}), changes_.end()) |
           std::views::values;
  }

 private:
  struct Entry {
    Share share;
    uint64_t revision = 0;
  };
  template <class T>
  using Ranking = std::set<std::pair<T, ServiceNum>>;

  // Reuses the node, so that an iteration allocates nothing. A new replica has none yet.
  template <class T>
  static void replace(Ranking<T>& ranking, std::pair<T, ServiceNum> old, T value) {
    if (old.first == value) return;
    auto node = ranking.extract(old);
    if (node.empty()) return void(ranking.emplace(value, old.second));
    node.value().first = value;
    ranking.insert(std::move(node));
  }

  std::map<ServiceNum, Entry> entries_;
  std::array<uint64_t, kSumCount> sums_{};
  Ranking<Mono> next_;
  Ranking<LogTime> timers_;
  Ranking<uint64_t> changes_;
  uint64_t revision_ = 0;
};

}  // namespace raftcs::server
