// liveness.cpp: who was heard of, and who is gone (decision D5).
//
// Keep-alives are not in the log. A few times per session timeout the leader writes one
// touch with the sessions it has heard of and not logged anything for since; so every replica
// knows each session's last activity to within an eighth of a timeout, and a new leader starts
// from there. Who finds a new leader is touched at once: were it only after an eighth, leaders
// that last for less would never say who lives.
//
// A session is proposed for expiry when it has been silent in the log for its timeout of cluster
// time, and this leader, having listened long enough for a live client to find it, has not
// heard of it either. Long enough is a quarter of the timeout, and less and less the longer the
// session is silent: nothing at two timeouts. So however often leaders change, the dead are
// gone by then. A leader that was asleep begins to listen anew: what clients said meanwhile
// waits in its sockets. The proposal is decided in apply.
//
// What must hold: a session heard of within its timeout is not proposed; without contact with a
// quorum nothing is.
#include "server/sessions/liveness.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {
constexpr int64_t kTouchesPerTimeout = 8;
constexpr DurationNs kIntervalMinNs = 50 * kNsPerMs;
constexpr DurationNs kIntervalMaxNs = 5 * kNsPerSecond;
constexpr DurationNs kTouchSoonNs = 50 * kNsPerMs;  // who was found by a new leader
constexpr DurationNs kSoonNs = 100 * kNsPerMs;
constexpr DurationNs kAsleepMinNs = 50 * kNsPerMs;

DurationNs interval_of(uint64_t timeout_ms) {
  auto interval = static_cast<DurationNs>(timeout_ms) * kNsPerMs / kTouchesPerTimeout;
  return std::clamp(interval, kIntervalMinNs, kIntervalMaxNs);
}

// The floor must not move between the commands that CommandOrder has in progress.
void release_collected(Session& s, rsm::ReleaseReplies* release) {
  const RequestId lowest = std::min(s.collected_below, s.highest_request.next());
  if (s.waits_for || lowest <= s.released_below) return;
  s.released_below = lowest;
  release->lowest_pending.emplace_back(s.num, lowest);
}
}  // namespace

Liveness::Liveness(NodeState& node, SessionTable& sessions, Proposals& proposals, Mono now)
    : node_(node),
      sessions_(sessions),
      proposals_(proposals),
      touch_at_(now),
      expire_at_(now),
      last_turn_(now) {}

// The driver comes at least once per heartbeat while this node leads. When it did not, the
// process stood still, and whoever spoke meanwhile has not been heard yet.
void Liveness::turn(Mono now) {
  const DurationNs asleep =
      node_.options.heartbeat_ns + std::max(node_.options.heartbeat_ns, kAsleepMinNs);
  if (now - last_turn_ > asleep) node_.edit(Owner<Liveness>()).attentive_since = now;
  last_turn_ = std::max(last_turn_, now);
}

void Liveness::began(Mono now) {
  auto& times = node_.edit(Owner<Liveness>());
  times.serving_since = times.attentive_since = now;
  const DurationNs soon = std::min(interval(), kSoonNs);
  touch_at_ = expire_at_ = now + soon;
}

DurationNs Liveness::interval() const {
  uint64_t shortest_ms = node_.options.session_timeout_ms_max;
  sessions_.for_each([&](const Session& s) { shortest_ms = std::min(shortest_ms, s.timeout_ms); });
  return interval_of(shortest_ms);
}

void Liveness::heard(Session& s, Mono now) {
  s.last_heard = now;
  if (s.last_logged < node_.serving_since) touch_at_ = std::min(touch_at_, now + kTouchSoonNs);
  if (std::exchange(s.heard, true)) return;
  heard_.push_back(s.num);
}

// A session with a shorter timeout than those before wants to be looked at earlier.
void Liveness::started(Session& s, Mono now) {
  s.last_heard = s.last_logged = now;
  touch_at_ = std::min(touch_at_, now + interval_of(s.timeout_ms));
  expire_at_ = std::min(expire_at_, now + interval_of(s.timeout_ms));
}

void Liveness::lost() {
  heard_.clear();
  sessions_.for_each([](Session& s) { s.heard = false; });
}

void Liveness::tick(Mono now) {
  if (now >= touch_at_) flush_touches(now);
  if (now < expire_at_) return;
  expire_at_ = now + interval();
  if (node_.raft.has_quorum_contact(now) && sessions_.size() > 0 &&
      !std::exchange(finding_silent_, true))
    node_.out.apply.push_back(ApplyFindSilent{node_.raft.cluster_time(now)});
}

// Whose last entry is younger than an eighth of its timeout waits: one session with a short
// timeout does not make touches frequent for all.
void Liveness::flush_touches(Mono now) {
  // Cluster time since the last entry is lost when a leader ends. While a session has not reached
  // this leader, the pause is half of the time it has served, so that short terms count too.
  bool misses_some = false;
  sessions_.for_each([&](const Session& s) { misses_some |= s.last_heard < node_.serving_since; });
  const DurationNs young = std::max((now - node_.serving_since) / 2, kSoonNs);
  const DurationNs pause = misses_some ? std::min(interval(), young) : interval();
  touch_at_ = now + pause;
  if (proposals_.are_held_up())
    return;  // consensus takes nothing at the moment: one touch later will do
  rsm::Touch touch;
  rsm::ReleaseReplies release;
  std::erase_if(heard_, [&](SessionNum num) {
    Session* s = sessions_.find(num);
    if (s == nullptr) return true;
    const bool logged = s->last_logged >= node_.serving_since;  // by this leader
    const bool news = !logged || s->last_logged < s->last_heard;
    if (news && logged && now - s->last_logged < s->timeout_ns() / kTouchesPerTimeout) return false;
    s->heard = false;
    release_collected(*s, &release);
    if (!news) return true;
    s->last_logged = now;
    touch.sessions.push_back(s->num);
    return true;
  });
  if (!release.lowest_pending.empty()) proposals_.add(std::move(release));
  // Cluster time is what the log has of it. An idle log would let a leader that falls take the age
  // of silent sessions with it, so time passes in the log while there are sessions (W-S7).
  const DurationNs idle = misses_some ? pause / 2 : pause;
  const bool log_is_idle = sessions_.size() > 0 && now - proposals_.last_at() >= idle;
  if (touch.sessions.empty() && !log_is_idle) return;
  std::sort(touch.sessions.begin(), touch.sessions.end());
  proposals_.add(std::move(touch));
}

bool Liveness::may_expire(const Session& s, DurationNs silent_ns, Mono now) const {
  const DurationNs timeout = s.timeout_ns();
  const bool heard = s.last_heard >= node_.serving_since && now - s.last_heard < timeout;
  const DurationNs grace = std::max<DurationNs>((2 * timeout - silent_ns) / 4, 0);
  return !heard && now - node_.attentive_since >= grace;
}

void Liveness::found_silent(const std::vector<rsm::SilentSession>& silent, Mono now) {
  finding_silent_ = false;
  if (!node_.serving() || !node_.raft.has_quorum_contact(now)) return;
  rsm::Expire expire;
  for (const rsm::SilentSession& each : silent) {
    const Session* s = sessions_.find(each.num);
    if (s != nullptr && may_expire(*s, each.silent_ns, now)) expire.sessions.push_back(each.num);
  }
  if (!expire.sessions.empty()) proposals_.add(std::move(expire));
}

}  // namespace raftcs::server
