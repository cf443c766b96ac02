// live_queries.hpp: the watched calls of one service on one member, and who waits for them.
//
//              a waiter           its turn             nothing that it read has changed
//   outdated ───────────▶ queued ─────────▶ running ───────────────────────────────────▶ current
//      ▲ ▲                                     │ something has                              │
//      │ └─────────────────────────────────────┘          a write to something that it read │
//      └────────────────────────────────────────────────────────────────────────────────────┘
//
// Each waiter is answered once, unless it is removed. See docs/internals/live-queries.md.
// One write can affect every call, so long work is spread over several steps.
// No I/O, clock or thread.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "tables/scheduler/interval_tree.hpp"
#include "tables/types/batch.hpp"
#include "tables/types/read_set.hpp"

namespace raftcs::tables {

constexpr int64_t kWatchWorkPerStep = 2048;  // a few milliseconds

uint64_t digest_of(const CallResult& result);  // never 0 or 1, which mean "none"

class LiveQueries {
 public:
  using WaiterId = uint64_t;
  using CallId = uint64_t;

  struct Waiter {
    Call call{};
    uint64_t digest = 0;   // of the result that it has; 0: none
    Index min_index{};     // at most the applied index
    Mono until{};          // then it learns that its result is unchanged
    bool repeats = false;  // it also gets an equal result, from a run at another index
  };
  struct Answer {
    enum class Kind : uint8_t {
      result,
      unchanged,
      undecided,  // its call has yet to run. `index` is the waiter's minimum
      no_room
    };
    Kind kind = Kind::result;
    WaiterId waiter = 0;
    uint64_t digest = 0;
    CallResult result{};
    Index index{};
  };
  struct Run {
    CallId id = 0;
    Call call{};
  };
  struct Counts {
    uint64_t waiters = 0, calls = 0, ranges = 0, bytes = 0, runs = 0, widened_runs = 0;
  };

  explicit LiveQueries(uint64_t bytes_max) : bytes_max_(bytes_max) {}
  void set_limit(uint64_t bytes_max) { bytes_max_ = bytes_max; }

  bool empty() const { return calls_.empty() && outdated_reads_.empty(); }
  Counts counts() const;
  Mono next() const;

  void set_position(Index applied, Mono now);  // before any of the following
  void add(WaiterId id, Waiter waiter);
  void remove(WaiterId id);
  // `keys` are those of rsm::ApplyOutput::written_keys, up to the applied index.
  void wrote(std::string keys);
  void outdate_all();  // the code has changed, or the tables in a way that no writes describe
  void ran(CallId id, CallResult result, Index read_at);
  void lost_worker(CallId id, CallResult failure);
  bool has_waiters(CallId id) const { return !calls_.at(id).waiters.empty(); }
  std::string_view payload_of(CallId id) const { return calls_.at(id).ran_as.payload.view(); }
  void did_not_run(CallId id);
  std::vector<Run> step();
  std::vector<Answer> take_answers() { return std::exchange(answers_, {}); }

 private:
  enum class State : uint8_t {
    outdated,
    queued,
    running,
    overtaken,  // it is running, but outdate_all() has made its result useless
    current
  };
  struct Digests {
    uint64_t of_result = 0, of_run = 0;

    uint64_t seen_by(const Waiter& waiter) const { return waiter.repeats ? of_run : of_result; }
  };
  struct WatchedCall {
    std::string key;
    State state = State::outdated;
    // Of a call without a caller in its key: new waiters go to calls that have theirs.
    bool is_split = false;
    std::set<WaiterId> waiters{};
    Mono used_at{}, ran_at{};
    Call ran_as{};
    // Only while it is current. The reply is missing if there was no room for it.
    CallResult result{};
    Digests digests{};
    bool has_reply = false;
    ReadSet reads{};
    IntervalTree::Owner owner = 0;  // of those ranges
    uint64_t result_bytes = 0;
  };
  struct Waiting {
    Waiter waiter;
    CallId call = 0;
    Mono due_at{};
    bool is_confirmed = false;  // a run has found its result unchanged
  };
  struct Ended {
    CallId id = 0;
    CallResult result{};
    Index read_at{};

    uint64_t bytes() const { return result.reply.size() + result.reads.size(); }
  };
  struct Offer {
    CallResult result{};
    Digests digests{};
    Index index{};
    std::vector<WaiterId> waiters{};  // those that have yet to get it, the next one last
  };
  struct Written {
    Index applied;
    std::string keys;
  };

  WatchedCall* find(const std::string& key);
  void join(WaiterId id);
  void offer(WaiterId id, const CallResult& result, Digests digests, Index index);
  void set_due_time(WaiterId id, Mono at);
  void answer(Answer made);
  void outdate(CallId id);
  void end_run(const WatchedCall& call);
  void keep(CallId id, CallResult result, ReadSet reads);
  void follow_sharing(WatchedCall& call, bool depends_on_caller);
  bool has_changed_since(Index read_at, const ReadSet& reads);
  void sweep();
  void work_off();
  void take_result(CallId id, CallResult result, Index read_at);
  void erase_outdated_reads();

  uint64_t bytes_max_;
  Index applied_;
  Mono now_;

  std::map<CallId, WatchedCall> calls_;
  std::unordered_map<std::string_view, CallId> by_key_;
  CallId last_call_ = 0;
  std::deque<CallId> queued_;
  size_t running_ = 0;
  IntervalTree ranges_;  // of the current calls, and of `outdated_reads_`
  std::unordered_map<IntervalTree::Owner, CallId> owners_;  // the current calls
  uint64_t current_ranges_ = 0;
  Mono sweep_at_;
  CallId sweep_from_ = 0;

  // Postponed work, and how many more ranges or waiters this step may handle.
  Offer offer_;
  std::deque<Ended> ended_;
  uint64_t ended_bytes_ = 0;
  std::deque<std::pair<IntervalTree::Owner, ReadSet>> outdated_reads_;
  int64_t credit_ = kWatchWorkPerStep;

  std::unordered_map<WaiterId, Waiting> waiters_;
  std::set<std::pair<Mono, WaiterId>> by_due_time_;
  std::vector<Answer> answers_;

  std::deque<Written> written_;  // while calls run
  uint64_t written_bytes_ = 0;
  Index written_after_;  // `written_` has all later writes
  uint64_t bytes_ = 0, runs_ = 0, widened_runs_ = 0;
};

}  // namespace raftcs::tables
