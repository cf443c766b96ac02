// watches.hpp: delivers changes to watchers.
//
// Watches belong to sessions and end with them. A watcher whose window is full loses that watch,
// and is notified as soon as there is room (see lose()): it never misses a change silently.
//
// Since behaviour version 2, an initial listing larger than the window is sent in batches. Until
// the session catches up, a change that does not fit marks its key, whose latest state follows.
//
// Since behaviour version 3 a watch may start at a version (replay.cpp). It delivers the retained
// history in order, before any live change.
//
// Since behaviour version 4 a lost watch is reported even if no command arrives.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "history.hpp"
#include "raftcs_plugin.hpp"
#include "store.hpp"

namespace kv {

// A watch is a key or, with `prefix`, all keys that begin with it.
struct Watch {
  bool prefix;
  std::string key;
  auto operator<=>(const Watch&) const = default;
};

struct CatchingUp {
  std::map<Watch, std::string> next;  // the first key that this watch has not sent yet
  std::set<std::string> behind;       // keys that have changed since they were sent
};

struct WatchState {
  using BySession = std::map<uint64_t, std::set<Watch>>;  // what a session watches, or lost
  BySession watched;
  BySession lost;          // lost watches whose `lost` event did not fit yet
  uint64_t last_told = 0;  // the session of `lost` that was tried last
  std::map<uint64_t, CatchingUp> catching_up;
  uint64_t last_caught_up = 0;  // the session of `catching_up` that was tried last
  int64_t next_batch_ns = 0;    // when the next catch-up or replay batch is due
  History history;
  std::map<uint64_t, std::map<Watch, Place>> replaying;  // with the first change not sent yet
  uint64_t last_replayed = 0;                            // the session that was tried last
  int64_t tell_lost_ns = 0;  // since version 4: when `lost` is tried again

  void write(raftcs_sm::Writer& out) const;
  void read(raftcs_sm::Reader& in);
  void write_since_2(raftcs_sm::Writer& out) const;
  void read_since_2(raftcs_sm::Reader& in);
  void write_since_3(const Values& values, raftcs_sm::Writer& out) const;
  void read_since_3(const Store& store, raftcs_sm::Reader& in);
  // 0: no command of version 4 has come.
  void write_since_4(raftcs_sm::Writer& out) const { out.u64(static_cast<uint64_t>(tell_lost_ns)); }
  void read_since_4(raftcs_sm::Reader& in) { tell_lost_ns = static_cast<int64_t>(in.u64()); }
};

class Watches {
 public:
  using Answer = raftcs_sm::Answer;
  explicit Watches(const Store& store) : store_(store) {}

  const WatchState& state() const { return state_; }
  WatchState copy_for_snapshot() {
    state_.history.share();
    return state_;
  }
  void restore(WatchState state);

  // These answer the command.
  void watch(const raftcs_sm::Command& command, const Watch& w, Answer& answer);
  void watch_from(uint64_t version, uint64_t latest, const raftcs_sm::Command& command,
                  const Watch& w, Answer& answer);
  void unwatch(uint64_t session, const Watch& w, Answer& answer);
  // The oldest version that a watch can begin at, and the latest there is, as MessagePack.
  std::string versions(uint64_t latest) const;
  // Answers the query `changes`.
  void list_changes(uint64_t version, uint64_t latest, Answer& answer) const;
  void session_ended(uint64_t session);

  void tell_put(std::string_view key, const ValuePtr& value, Answer& answer) {
    remember_put(key, value);
    if (!watchers_.empty()) tell_watchers(key, *value, answer);
  }
  // Whether there are no watches and no unreported losses. Then tell_put() only calls
  // remember_put().
  bool is_quiet() const { return watchers_.empty() && !owes_word_of_loss(); }
  void remember_put(std::string_view key, const ValuePtr& value) {
    if (state_.history.has_begun()) state_.history.add(key, value, value->version);
  }
  void tell_deleted(std::string_view key, uint64_t version, Answer& answer);
  // Starts retaining changes from this version on, unless that has already started.
  void remember(uint64_t version) {
    if (!state_.history.has_begun()) state_.history.begin(version);
  }
  // Discards the history before this version. Requires: no session watches.
  void forget_before(uint64_t version) {
    if (!state_.history.has_begun()) return;
    state_.history = History();
    state_.history.begin(version);
  }
  // Each command retries the `lost` events of one session, round robin.
  [[gnu::noinline]] void tell_next_lost(Answer& answer);
  bool owes_word_of_loss() const { return !state_.lost.empty(); }
  // From now on a timer retries them too.
  void tell_lost_in_time(int64_t time_ns);

  int64_t next_timer_ns() const;
  void timer(int64_t time_ns, uint64_t version, Answer& answer);

 private:
  int64_t next_batch_at() const;  // when the next batch is due
  bool is_answered(uint64_t session, const Watch& w, Answer& answer);
  void begin(uint64_t session, const Watch& w);
  void replay(uint64_t session, Answer& answer);
  bool retains(uint64_t version, uint64_t latest) const;
  bool is_replaying(uint64_t session, const Watch& w) const;
  bool tellable(const Watch& w) const;
  bool is_told(uint64_t session, const Watch& w, std::string_view key) const;
  bool is_told(uint64_t session, std::string_view key) const;
  [[gnu::noinline]] void tell_watchers(std::string_view key, const Value& value, Answer& answer);
  void tell(std::string_view key, const std::string& event, Answer& answer);
  void catch_up(uint64_t session, uint64_t version, Answer& answer);
  void lose_covering(uint64_t session, std::string_view key, Answer& answer);
  void lose(uint64_t session, const Watch& w, Answer& answer);
  void tell_lost(uint64_t session, Answer& answer);
  void forget_lost(uint64_t session, const Watch& w);
  bool drop_watch(uint64_t session, const Watch& w);
  void remove_watcher(const Watch& w, uint64_t session);

  const Store& store_;
  WatchState state_;
  std::map<Watch, std::set<uint64_t>> watchers_;  // an index of state_.watched
};

}  // namespace kv
