// timers.cpp: proposals because of time and of clients that come and go.
//
// Both only give the log a reason to look: what happens is decided in apply. A Tick is
// proposed when cluster time has reached the earliest time a state machine asked for, one at a
// time and not more often than every 10 ms (decision 0018). Presence is proposed when a session
// has been without its client for longer than a moment, or has it again, and only while a state
// machine asks for it (decision 0019).
//
// The next leader continues from the time of the last entry. So while a timer is pending, or a
// service reads the time of day, an otherwise idle log gets an empty entry every second. It gets
// one every five seconds while a table service exists, whose methods measure ages, or while health
// warns about idempotency keys, whose rate and expiry follow the log's time.
#include "server/sessions/timers.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {
constexpr DurationNs kTickSpacingNs = 10 * kNsPerMs;
constexpr DurationNs kTimerWaitMaxNs = 3600 * kNsPerSecond;
constexpr DurationNs kLogTimeEveryNs = kNsPerSecond;
constexpr DurationNs kLogQuietTimeEveryNs = 5 * kNsPerSecond;
constexpr DurationNs kPresenceIntervalNs = 200 * kNsPerMs;
constexpr DurationNs kPresenceManyNs = kNsPerSecond;  // with so many sessions that a walk costs
constexpr DurationNs kGoneAfterNs = 500 * kNsPerMs;   // shorter absences do not show
constexpr DurationNs kTimerProbeAfterNs = kNsPerSecond;  // of silence of a session
}  // namespace

void Timers::began(Mono now) {
  presence_begins(now);
  arm(now);
}

void Timers::lost() {
  tick_asked_ = false;
  timer_at_ = Mono::never();
}

void Timers::want(const Wishes& wishes, bool has_tables, Mono now) {
  has_tables_ = has_tables;
  next_timer_ = wishes.next_timer;
  if (wishes.presence && !wants_presence_) presence_begins(now);
  wants_presence_ = wishes.presence;
  arm(now);
}

void Timers::tick(Mono now) {
  if (now >= timer_at_) propose_tick(now);
  if (now >= log_time_at()) log_time(now);
  if (node_.serving() && wants_presence_ && now >= presence_at_) look_who_is_here(now);
}

Mono Timers::next() const {
  return std::min({timer_at_, log_time_at(), wants_presence_ ? presence_at_ : Mono::never()});
}

Mono Timers::log_time_at() const {
  const bool has_timer = next_timer_ != LogTime::never() || node_.uses_time_of_day;
  const bool needs_time = has_timer || has_tables_ || node_.has(Trouble::idempotency_keys);
  if (!needs_time || !node_.serving()) return Mono::never();
  const Mono logged_at = std::max(proposals_.last_at(), time_logged_at_);
  return has_timer ? logged_at + kLogTimeEveryNs
                   : std::max(logged_at, node_.serving_since) + kLogQuietTimeEveryNs;
}

// Not a Tick, which would grow the backlog of every decoupled service.
void Timers::log_time(Mono now) {
  time_logged_at_ = now;
  if (next_timer_ == LogTime::never() && !node_.majority_has_space(now)) return;
  if (proposals_.empty() && node_.raft.has_quorum_contact(now)) proposals_.add(rsm::Touch{});
}

void Timers::arm(Mono now) {
  timer_at_ = Mono::never();
  if (next_timer_ == LogTime::never() || tick_asked_ || !node_.serving()) return;
  const DurationNs wait = next_timer_ - node_.raft.cluster_time(now);
  timer_at_ = std::max(now + std::clamp<DurationNs>(wait, 0, kTimerWaitMaxNs),
                       tick_proposed_at_ + kTickSpacingNs);
}

void Timers::propose_tick(Mono now) {
  timer_at_ = Mono::never();
  if (!node_.serving() || tick_asked_) return;
  const DurationNs wait = next_timer_ - node_.raft.cluster_time(now);
  if (wait > 0) {  // cluster time stands without a majority
    timer_at_ = now + std::clamp(wait, kTickSpacingNs, kTimerWaitMaxNs);
    return;
  }
  tick_asked_ = true;
  tick_proposed_at_ = now;
  ++node_.counters.ticks;
  proposals_.add(rsm::Tick{});
}

// A new leader has nobody bound yet: it starts to count absence now, and gives clients a quarter
// of their session timeout to find it.
void Timers::presence_begins(Mono now) {
  presence_at_ = now;
  sessions_.for_each([&](Session& s) {
    s.here = s.bound;
    s.here_since = now;
    s.presence_asked = false;
  });
}

void Timers::look_who_is_here(Mono now) {
  const bool many = sessions_.size() > node_.options.bounds.many_sessions;
  presence_at_ = now + (many ? kPresenceManyNs : kPresenceIntervalNs);
  if (!node_.raft.has_quorum_contact(now)) return;
  rsm::Presence op;
  sessions_.for_each([&](Session& s) {
    const DurationNs timeout = s.timeout_ns();
    const bool here = s.bound && now - s.last_heard < timeout / 4 * 3;
    if (here != s.here) {
      s.here = here;
      s.here_since = now;
    }
    if (here && now - s.last_heard >= kTimerProbeAfterNs) clients_.probe(s.conn, now);
    if (here == s.connected || s.presence_asked) return;
    if (op.connected.size() + op.gone.size() >= node_.options.bounds.presence_max)
      return;  // the rest next time
    const bool in_grace = now - node_.serving_since < std::max(timeout / 4, kGoneAfterNs);
    if (!here && (in_grace || now - s.here_since < kGoneAfterNs)) return;
    s.presence_asked = true;
    (here ? op.connected : op.gone).push_back(s.num);
  });
  if (op.connected.empty() && op.gone.empty()) return;
  std::sort(op.connected.begin(), op.connected.end());
  std::sort(op.gone.begin(), op.gone.end());
  proposals_.add(std::move(op));
}

void Timers::presence_changed(const rsm::PresenceChanged& change) {
  Session* s = sessions_.find(change.num);
  if (s == nullptr) return;
  s->connected = change.connected;
  s->presence_asked = false;
}

}  // namespace raftcs::server
