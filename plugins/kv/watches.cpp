// watches.cpp: see watches.hpp.
#include "watches.hpp"

#include <algorithm>
#include <utility>

#include "events.hpp"

namespace kv {

namespace {

using msgpack_lite::Writer;
using BySession = WatchState::BySession;

constexpr size_t kWatchesMax = 100'000;  // per session, including unreported lost watches

// The largest initial listing that is sent at once. It is half of a session's push window, so that
// a responsive client has room for it and for concurrent changes.
constexpr size_t kPresentKeysMax = 5'000;
constexpr size_t kPresentBytesMax = 32u << 20;  // of keys and values

// A larger listing is sent in batches, slowly enough for a responsive client to keep up.
constexpr size_t kPartKeysMax = 1'000;
constexpr size_t kPartBytesMax = 4u << 20;
constexpr size_t kCatchingUpAtOnce = 10;  // sessions, in one entry
constexpr size_t kBehindMax = 10'000;     // keys of a session
constexpr int64_t kTellLostEveryNs = 1'000'000'000;

bool has(const BySession& all, uint64_t session, const Watch& w) {
  const auto it = all.find(session);
  return it != all.end() && it->second.count(w) != 0;
}
size_t size(const BySession& all, uint64_t session) {
  const auto it = all.find(session);
  return it == all.end() ? 0 : it->second.size();
}

// Calls call(watch) for each possible watch that covers this key.
template <class F>
void each_covering(std::string_view key, F&& call) {
  call(Watch{false, std::string(key)});
  for (size_t n = 0; n <= key.size(); ++n) call(Watch{true, std::string(key.substr(0, n))});
}

// Calls go_on(session) for some of the sessions. The next call continues with the others.
template <class T, class F>
void take_turns(const std::map<uint64_t, T>& all, uint64_t* last, F&& go_on) {
  const size_t count = std::min(kCatchingUpAtOnce, all.size());
  for (size_t i = 0; i < count && !all.empty(); ++i) {
    auto it = all.upper_bound(*last);
    if (it == all.end()) it = all.begin();
    *last = it->first;
    go_on(it->first);
  }
}

void write_watches(const BySession& by_session, raftcs_sm::Writer& out) {
  out.u64(by_session.size());
  for (const auto& [session, watches] : by_session) {
    out.u64(session);
    out.u64(watches.size());
    for (const Watch& w : watches) write_watch(w, out);
  }
}
BySession read_watches(raftcs_sm::Reader& in) {
  BySession by_session;
  for (uint64_t sessions = in.u64(); sessions > 0; --sessions) {
    auto& watches = by_session[in.u64()];
    for (uint64_t n = in.u64(); n > 0; --n) watches.insert(read_watch(in));
  }
  return by_session;
}

}  // namespace

void WatchState::write(raftcs_sm::Writer& out) const {
  write_watches(watched, out);
  write_watches(lost, out);
  out.u64(last_told);
}
void WatchState::read(raftcs_sm::Reader& in) {
  watched = read_watches(in);
  lost = read_watches(in);
  last_told = in.u64();
}

void WatchState::write_since_2(raftcs_sm::Writer& out) const {
  out.u64(catching_up.size());
  for (const auto& [session, all] : catching_up) {
    out.u64(session);
    out.u64(all.next.size());
    for (const auto& [w, key] : all.next) {
      write_watch(w, out);
      out.bytes(key);
    }
    out.u64(all.behind.size());
    for (const std::string& key : all.behind) out.bytes(key);
  }
  out.u64(last_caught_up);
  out.u64(static_cast<uint64_t>(next_batch_ns));
}
void WatchState::read_since_2(raftcs_sm::Reader& in) {
  for (uint64_t sessions = in.u64(); sessions > 0; --sessions) {
    CatchingUp& all = catching_up[in.u64()];
    for (uint64_t n = in.u64(); n > 0; --n) {
      Watch w = read_watch(in);
      all.next[std::move(w)] = in.bytes();
    }
    for (uint64_t n = in.u64(); n > 0; --n) all.behind.insert(in.bytes());
  }
  last_caught_up = in.u64();
  next_batch_ns = static_cast<int64_t>(in.u64());
}

void Watches::restore(WatchState state) {
  state_ = std::move(state);
  for (const auto& [session, watches] : state_.watched)
    for (const Watch& w : watches) watchers_[w].insert(session);
}

// Returns true if the watch does not start and the command already has its reply.
bool Watches::is_answered(uint64_t session, const Watch& w, Answer& answer) {
  // Report pending losses first, or the client would never learn of deletions since the loss. While
  // the `lost` event does not fit, the watch does not start: the client asks again after that
  // event.
  tell_lost(session, answer);
  if (has(state_.lost, session, w) || has(state_.watched, session, w)) {
    answer.reply(kOk);  // idempotent: no event again
    return true;
  }
  const bool too_many = size(state_.watched, session) + size(state_.lost, session) >= kWatchesMax;
  if (too_many) answer.reply(kTooLarge);
  return too_many;
}
void Watches::begin(uint64_t session, const Watch& w) {
  state_.watched[session].insert(w);
  watchers_[w].insert(session);
}

void Watches::watch(const raftcs_sm::Command& command, const Watch& w, Answer& answer) {
  const uint64_t session = command.session;
  if (is_answered(session, w, answer)) return;
  const bool in_parts = !tellable(w) || state_.catching_up.count(session) != 0;
  if (in_parts && command.apply_version < 2) return answer.reply(kTooLarge);
  begin(session, w);
  answer.reply(kOk);
  if (in_parts) {
    if (next_batch_at() == INT64_MAX) state_.next_batch_ns = command.time_ns + kPartEveryNs;
    const bool first = state_.catching_up.count(session) == 0;
    state_.catching_up[session].next[w] = w.key;
    if (first) catch_up(session, command.index, answer);
    return;
  }
  // Send the existing keys first, so that a watcher needs no query.
  const Values& values = store_.values();
  for (auto it = values.lower_bound(w.key); it != values.end() && covers(w, it->key); ++it)
    if (!answer.push(session, put_event(it->key, *it->value))) return lose(session, w, answer);
}

void Watches::unwatch(uint64_t session, const Watch& w, Answer& answer) {
  forget_lost(session, w);
  drop_watch(session, w);
  answer.reply(kOk);
}

void Watches::session_ended(uint64_t session) {
  state_.lost.erase(session);
  state_.catching_up.erase(session);
  state_.replaying.erase(session);
  const auto it = state_.watched.find(session);
  if (it == state_.watched.end()) return;
  for (const Watch& w : it->second) remove_watcher(w, session);
  state_.watched.erase(it);
}

bool Watches::tellable(const Watch& w) const {
  const Values& values = store_.values();
  size_t keys = 0, bytes = 0;
  for (auto it = values.lower_bound(w.key); it != values.end() && covers(w, it->key); ++it) {
    bytes += it->key.size() + it->value->bytes.size();
    if (++keys > kPresentKeysMax || bytes > kPresentBytesMax) return false;
  }
  return true;
}

void Watches::tell_watchers(std::string_view key, const Value& value, Answer& answer) {
  tell(key, put_event(key, value), answer);
}
void Watches::tell_deleted(std::string_view key, uint64_t version, Answer& answer) {
  if (state_.history.has_begun()) state_.history.add(key, {}, version);
  if (!watchers_.empty()) tell(key, deleted_event(key, version), answer);
}

// Whether this watch already delivers live changes of the key.
bool Watches::is_told(uint64_t session, const Watch& w, std::string_view key) const {
  if (is_replaying(session, w)) return false;
  const auto late = state_.catching_up.find(session);
  if (late == state_.catching_up.end()) return true;
  const auto next = late->second.next.find(w);
  return next == late->second.next.end() || key < next->second;
}
bool Watches::is_told(uint64_t session, std::string_view key) const {
  bool told = false;
  each_covering(key, [&](const Watch& w) {
    told = told || (has(state_.watched, session, w) && is_told(session, w, key));
  });
  return told;
}

void Watches::tell(std::string_view key, const std::string& event, Answer& answer) {
  std::set<uint64_t> to;  // once each, however many watches of a session cover the key
  const auto add = [&](const Watch& w) {
    const auto it = watchers_.find(w);
    if (it == watchers_.end()) return;
    if (next_batch_at() == INT64_MAX) return to.insert(it->second.begin(), it->second.end());
    for (uint64_t session : it->second)
      if (is_told(session, w, key)) to.insert(session);
  };
  add({false, std::string(key)});
  if (watchers_.rbegin()->first.prefix)  // prefixes sort last
    for (size_t n = 0; n <= key.size(); ++n) add({true, std::string(key.substr(0, n))});
  for (uint64_t session : to) {
    const bool told = answer.push(session, event);
    const auto late = state_.catching_up.find(session);
    if (late == state_.catching_up.end()) {
      if (!told) lose_covering(session, key, answer);
    } else if (told) {
      late->second.behind.erase(std::string(key));
    } else if (late->second.behind.size() < kBehindMax) {
      late->second.behind.emplace(key);
    } else {
      lose_covering(session, key, answer);
    }
  }
}

int64_t Watches::next_batch_at() const {
  return state_.catching_up.empty() && state_.replaying.empty() ? INT64_MAX : state_.next_batch_ns;
}
int64_t Watches::next_timer_ns() const {
  const bool tells_lost = state_.tell_lost_ns != 0 && !state_.lost.empty();
  return tells_lost ? std::min(next_batch_at(), state_.tell_lost_ns) : next_batch_at();
}

void Watches::tell_lost_in_time(int64_t time_ns) {
  if (state_.lost.empty() || state_.tell_lost_ns == 0)
    state_.tell_lost_ns = time_ns + kTellLostEveryNs;
}

void Watches::timer(int64_t time_ns, uint64_t version, Answer& answer) {
  if (state_.tell_lost_ns != 0 && state_.tell_lost_ns <= time_ns) {
    state_.tell_lost_ns = time_ns + kTellLostEveryNs;
    take_turns(state_.lost, &state_.last_told,
               [&](uint64_t session) { tell_lost(session, answer); });
  }
  if (next_batch_at() > time_ns) return;
  state_.next_batch_ns = time_ns + kPartEveryNs;
  take_turns(state_.catching_up, &state_.last_caught_up,
             [&](uint64_t session) { catch_up(session, version, answer); });
  take_turns(state_.replaying, &state_.last_replayed,
             [&](uint64_t session) { replay(session, answer); });
}

// Sends the next batch. A deletion that is reported late carries the current version.
void Watches::catch_up(uint64_t session, uint64_t version, Answer& answer) {
  CatchingUp& late = state_.catching_up[session];
  size_t keys = 0, bytes = 0;
  const auto push = [&](const std::string& event) {
    if (keys >= kPartKeysMax || bytes >= kPartBytesMax) return false;
    ++keys;
    bytes += event.size();
    return answer.push(session, event);
  };
  while (!late.behind.empty()) {
    const std::string& key = *late.behind.begin();
    const Value* now = store_.find(key);
    if (is_told(session, key) &&
        !push(now != nullptr ? put_event(key, *now) : deleted_event(key, version)))
      return;
    late.behind.erase(late.behind.begin());
  }
  const Values& values = store_.values();
  while (!late.next.empty()) {
    auto& [w, next] = *late.next.begin();
    for (auto it = values.lower_bound(next); it != values.end() && covers(w, it->key); ++it) {
      if (push(put_event(it->key, *it->value))) continue;
      next = it->key;
      return;
    }
    late.next.erase(late.next.begin());
  }
  state_.catching_up.erase(session);
}

void Watches::lose_covering(uint64_t session, std::string_view key, Answer& answer) {
  each_covering(key, [&](const Watch& w) {
    if (!is_replaying(session, w)) lose(session, w, answer);
  });
}

// The session's window is full, so the watch ends with ["lost", key, prefix, 0]. That event is sent
// now if it still fits, and otherwise during a later command of any session.
void Watches::lose(uint64_t session, const Watch& w, Answer& answer) {
  if (!drop_watch(session, w)) return;
  state_.lost[session].insert(w);
  tell_lost(session, answer);
}
void Watches::tell_next_lost(Answer& answer) {
  if (state_.lost.empty()) return;
  auto it = state_.lost.upper_bound(state_.last_told);
  if (it == state_.lost.end()) it = state_.lost.begin();
  state_.last_told = it->first;
  tell_lost(it->first, answer);
}
void Watches::tell_lost(uint64_t session, Answer& answer) {
  const auto it = state_.lost.find(session);
  if (it == state_.lost.end()) return;
  auto& owed = it->second;
  while (!owed.empty()) {
    const Watch& w = *owed.begin();
    Writer marker;
    marker.array(4).text("lost").bytes(w.key).boolean(w.prefix).integer(0);
    if (!answer.push(session, marker.str())) return;
    owed.erase(owed.begin());
  }
  state_.lost.erase(it);
}
void Watches::forget_lost(uint64_t session, const Watch& w) {
  const auto it = state_.lost.find(session);
  if (it == state_.lost.end()) return;
  it->second.erase(w);
  if (it->second.empty()) state_.lost.erase(it);
}

bool Watches::drop_watch(uint64_t session, const Watch& w) {
  const auto it = state_.watched.find(session);
  if (it == state_.watched.end() || it->second.erase(w) == 0) return false;
  if (it->second.empty()) state_.watched.erase(it);
  if (const auto late = state_.catching_up.find(session); late != state_.catching_up.end())
    late->second.next.erase(w);
  if (const auto replay = state_.replaying.find(session); replay != state_.replaying.end())
    replay->second.erase(w);
  remove_watcher(w, session);
  return true;
}
void Watches::remove_watcher(const Watch& w, uint64_t session) {
  const auto it = watchers_.find(w);
  if (it == watchers_.end()) return;
  it->second.erase(session);
  if (it->second.empty()) watchers_.erase(it);
}

}  // namespace kv
