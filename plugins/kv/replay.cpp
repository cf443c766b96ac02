// replay.cpp: watches that start at a version: retained history first, in batches, then live
// changes. Since behaviour version 3.
//
// Such a watch has a position in the history. Until it has caught up, new changes are also
// delivered from the history, so each arrives exactly once and in order.
#include <utility>

#include "events.hpp"
#include "watches.hpp"

namespace kv {

namespace {

// Limits of one batch. The first is sent with the reply, and fills at most half of the push window.
constexpr size_t kReplayedMax = 5'000;
constexpr size_t kReplayedBytesMax = 4u << 20;
constexpr size_t kLookedAtMax = 20'000;  // changes, most of them of keys that are not watched

std::string event_of(const Change& change) {
  return change.value ? put_event(change.key, *change.value)
                      : deleted_event(change.key, change.place.first);
}

}  // namespace

std::string Watches::versions(uint64_t latest) const {
  msgpack_lite::Writer w;
  const History& history = state_.history;
  const uint64_t oldest = history.has_begun() ? history.oldest_version() : latest + 1;
  return w.array(2).integer(number(oldest)).integer(number(latest)).str();
}

// A future version comes from another store, or from this one before it was restored.
bool Watches::retains(uint64_t version, uint64_t latest) const {
  return state_.history.remembers({version, 0}) && version <= latest;
}

// The whole history fits into one reply, because an event is smaller than a retained change.
void Watches::list_changes(uint64_t version, uint64_t latest, Answer& answer) const {
  if (!retains(version, latest)) return answer.reply(kForgotten, versions(latest));
  std::string events;
  uint32_t count = 0;
  state_.history.each_from({version, 0}, [&](const Change& change) {
    events += event_of(change);
    ++count;
    return true;
  });
  answer.reply(kOk,
               msgpack_lite::Writer().array(2).integer(number(latest)).array(count).str() + events);
}

void Watches::watch_from(uint64_t version, uint64_t latest, const raftcs_sm::Command& command,
                         const Watch& w, Answer& answer) {
  const uint64_t session = command.session;
  if (is_answered(session, w, answer)) return;
  if (!retains(version, latest)) return answer.reply(kForgotten, versions(latest));
  begin(session, w);
  answer.reply(kOk);
  if (next_batch_at() == INT64_MAX) state_.next_batch_ns = command.time_ns + kPartEveryNs;
  const bool first = state_.replaying.count(session) == 0;
  state_.replaying[session][w] = {version, 0};
  if (first) replay(session, answer);
}

bool Watches::is_replaying(uint64_t session, const Watch& w) const {
  const auto it = state_.replaying.find(session);
  return it != state_.replaying.end() && it->second.count(w) != 0;
}

// Sends the next batch of retained changes to the session's watches.
void Watches::replay(uint64_t session, Answer& answer) {
  std::map<Watch, Place>& all = state_.replaying[session];
  const History& history = state_.history;
  size_t events = 0, bytes = 0, looked_at = 0;
  while (!all.empty()) {
    const Watch w = all.begin()->first;
    Place& place = all.begin()->second;
    if (!history.remembers(place)) {  // the history has been compacted meanwhile
      all.erase(all.begin());
      lose(session, w, answer);
      continue;
    }
    const bool is_all = history.each_from(place, [&](const Change& change) {
      place = change.place;
      if (++looked_at > kLookedAtMax) return false;
      if (!covers(w, change.key)) return true;
      if (++events > kReplayedMax || bytes >= kReplayedBytesMax) return false;
      const std::string event = event_of(change);
      bytes += event.size();
      return answer.push(session, event);
    });
    if (!is_all) return;
    all.erase(w);
  }
  state_.replaying.erase(session);
}

void WatchState::write_since_3(const Values& values, raftcs_sm::Writer& out) const {
  history.write(values, out);
  out.u64(replaying.size());
  for (const auto& [session, watches] : replaying) {
    out.u64(session);
    out.u64(watches.size());
    for (const auto& [w, place] : watches) {
      write_watch(w, out);
      out.u64(place.first);
      out.u64(place.second);
    }
  }
  out.u64(last_replayed);
}

void WatchState::read_since_3(const Store& store, raftcs_sm::Reader& in) {
  history.read(store, in);
  for (uint64_t sessions = in.u64(); sessions > 0; --sessions) {
    auto& watches = replaying[in.u64()];
    for (uint64_t n = in.u64(); n > 0; --n) {
      Place& place = watches[read_watch(in)];
      place.first = in.u64();
      place.second = in.u64();
    }
  }
  last_replayed = in.u64();
}

}  // namespace kv
