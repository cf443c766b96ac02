// direct_reads.hpp: decides when a thread of the embedding program may read an engine directly.
//
// A query is right because it queues behind the service's backlog. A direct read bypasses that
// queue, so it follows these rules (docs/internals/invariants.md):
//  - DR-01: the instance has executed all its entries up to the index that the read needs.
//  - DR-02: that is a read index, the commit index under a lease, or follows from its bounds.
//  - DR-03: the instance is running, and is still the replica's afterwards.
//  - DR-04: the replica has not diverged, before or afterwards.
//  - DR-05: the result passes the fence of skips (core/read_fence.hpp).
//  - DR-06: each command that the read may have seen has succeeded (plugin/shared_queries.hpp).
//
// Threads: none. QueryBoard serialises the calls, and the read itself runs between them.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>
#include <vector>

#include "server/reads/local_queries.hpp"
#include "server/reads/local_view.hpp"

namespace raftcs::server {

struct NeededIndex {
  Index index;
  bool is_by_lease = false;
};
// `clock` includes system suspend. nullopt: the read needs a read index.
std::optional<NeededIndex> needed_index(const EnginesView& view, const DirectRead& read,
                                        Mono clock);

struct ReadPermit {
  ServiceNum service;
  std::shared_ptr<SharedInstance> instance;
  LogTime log_time;
};
// BUSY: the instance is not current yet.
raftcs_status_t begin_read(const EnginesView& view, const DirectRead& read,
                           std::optional<Index> needed, ReadPermit* out);
// Returns the status for the caller. Requires: the read has run.
raftcs_status_t end_read(const EnginesView& view, std::string_view service,
                         const ReadPermit& permit, const ReadOutcome& outcome, LocalNews* news);

// All in a view that can end a barrier. Time alone cannot, except through its deadline.
inline auto barrier_facts_of(const LocalView& view) {
  const EnginesView& direct = view.direct;
  return std::tuple(view.granted, direct.status, direct.revision, direct.knows_services,
                    direct.applied, direct.committed, direct.lease_until, direct.fresh_as_of,
                    direct.fresh);
}

// Waits for instances to become current, without a thread.
class ReadBarriers {
 public:
  struct Ended {
    BarrierDone done;
    raftcs_status_t status;
    Index index;
  };

  // False: too many are pending. It ends at once if it can.
  bool add(const EnginesView& view, const DirectRead& read, BarrierDone done, Mono clock);
  // At the start of an iteration: draws one ticket for all barriers that need a read index.
  void ask(Mono now, uint64_t* tickets, LocalNews* news);
  void step(const LocalView& view, Mono now, Mono clock);  // after each change of the view
  void close();
  bool is_waiting() const { return !pending_.empty(); }
  bool has_ended() const { return !ended_.empty(); }
  std::vector<Ended> take_ended() { return std::exchange(ended_, {}); }
  Mono next() const { return next_; }

 private:
  struct Unasked {};
  struct Asked {
    uint64_t ticket;  // its first one; a grant of any later one holds for it too
  };
  struct Barrier {
    std::string service, type;
    DirectRead read;  // without those two
    BarrierDone done;
    std::variant<Unasked, Asked, Index> needed;

    bool lacks_index() const { return !std::holds_alternative<Index>(needed); }
  };
  using Pending = std::map<uint64_t, Barrier>;  // by serial number
  bool try_to_end(const EnginesView& view, Barrier& barrier, Mono clock);
  Pending::iterator erase(Pending::iterator barrier);

  Pending pending_;
  std::set<std::pair<Mono, uint64_t>> deadlines_;
  size_t without_index_ = 0;
  // Serial numbers: the last one, the last with a ticket, and the last that was tried with
  // `facts_`.
  uint64_t added_ = 0, asked_ = 0, tried_ = 0;
  decltype(barrier_facts_of({})) facts_;
  std::vector<Ended> ended_;
  uint64_t ticket_ = 0;          // the last one that was drawn
  Mono ask_at_ = Mono::never();  // the next one is due then
  Mono next_ = Mono::never();
  bool wants_time_ = true;  // the read index must cover a current time of day
};

}  // namespace raftcs::server
