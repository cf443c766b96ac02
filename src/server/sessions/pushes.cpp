// pushes.cpp: delivery of server-started requests, and their acknowledgements.
//
// The replicated state machine stores unacknowledged requests. This file only sends them to the
// locally bound client: in order, without gaps, within a window of requests and bytes. The excess
// is reread from the state machine when there is room. A client whose token predates later
// acknowledgements first gets push_reset, so no gap is silent. Acknowledgements from one event-loop
// iteration, or a few milliseconds if nothing else is written, become one operation per session
// (SRQ-07, W-M4).
#include "server/sessions/pushes.hpp"

#include <algorithm>

namespace raftcs::server {
namespace {
constexpr DurationNs kAckDelayNs = 5 * kNsPerMs;
}  // namespace

// Delivery to a new binding starts after the last push that its client has received.
void Pushes::begin(Session& s, PushId received) {
  s.pushes.sent = s.pushes.base = received;
  s.pushes.acked = PushId();  // the client acknowledges again; the fetch shows what was logged
  s.pushes.behind = false;
  s.pushes.unacked_sizes = {};
  s.pushes.unacked_bytes = 0;
}

bool Pushes::has_room(const Session& s) const {
  return s.pushes.unacked_sizes.empty() ||
         (s.pushes.unacked_sizes.size() < node_.options.bounds.push_window &&
          s.pushes.unacked_bytes < node_.options.bounds.push_window_bytes);
}

// A session has at most one fetch in progress, however often its client resumes it.
void Pushes::fetch(Session& s) {
  if (s.pushes.fetch_epoch != 0) return;
  s.pushes.fetch_epoch = s.epoch;
  s.pushes.behind = false;
  node_.out.apply.push_back(ApplyFetchPushes{s.num, s.pushes.sent, s.epoch});
}

void Pushes::deliver(rsm::Push& push) {
  Session* found = sessions_.find(push.session);
  if (found == nullptr) return;
  Session& s = *found;
  s.pushes.last = std::max(s.pushes.last, push.id);
  if (!s.bound || push.id <= s.pushes.sent) return;
  if (s.pushes.fetch_epoch != 0) {  // it may be newer than what the fetch saw
    s.pushes.behind = true;
    return;
  }
  if (push.id != s.pushes.sent.next() || !has_room(s)) {
    s.pushes.behind = true;
    if (has_room(s)) fetch(s);
    return;
  }
  if (revocation_.is_bystander(s.num, push.service)) return withhold(s, push.id);
  Connection* conn = clients_.find(s.conn);
  if (conn == nullptr || !revocation_.admit_push(s, conn->key, push.service)) return;
  s.pushes.sent = push.id;
  s.pushes.unacked_sizes.push_back(static_cast<uint32_t>(push.payload.size()));
  s.pushes.unacked_bytes += push.payload.size();
  ++node_.counters.pushes;
  // A push exists only once an applied entry holds it, also that of a decoupled service. So this
  // index includes its cause.
  clients_.send(*conn, wire::Push{s.channel, push.id, std::move(push.payload),
                                  static_cast<uint64_t>(push.created.ns), node_.applied});
}

// The push got its number while the session's key was not known. Skipping it acknowledges all
// earlier pushes, so the client must have done that first.
void Pushes::withhold(Session& s, PushId id) {
  if (!s.pushes.unacked_sizes.empty()) {
    s.pushes.behind = true;
    return;
  }
  skip(s, id);
  acked(s, id, node_.now);
}

// Skips the pushes that an earlier holder of the session acknowledged, and that this client never
// received.
void Pushes::skip(Session& s, PushId acked) {
  if (acked <= s.pushes.sent) return;
  if (Connection* conn = clients_.find(s.conn); conn != nullptr) {
    ++node_.counters.push_resets;
    clients_.send(*conn, wire::PushReset{s.channel, s.pushes.sent.next(), acked});
  }
  s.pushes.sent = s.pushes.base = acked;
  s.pushes.unacked_sizes = {};
  s.pushes.unacked_bytes = 0;
}

// Acknowledged pushes leave the window. A repeated acknowledgement has no effect.
void Pushes::acknowledged(Session& s, PushId up_to) {
  if (up_to <= s.pushes.acked) return;
  for (PushId id = std::max(s.pushes.acked, s.pushes.base); id < up_to; ++id) {
    s.pushes.unacked_bytes -= s.pushes.unacked_sizes[0];
    s.pushes.unacked_sizes.pop_front();
  }
  s.pushes.acked = up_to;
}

void Pushes::fetched(PushesFetched& fetched) {
  Session* found = sessions_.find(fetched.session);
  if (found == nullptr || found->pushes.fetch_epoch != fetched.epoch) return;
  Session& s = *found;
  s.pushes.fetch_epoch = 0;
  if (!s.bound) return;
  if (s.epoch != fetched.epoch) return fetch(s);  // the session was rebound meanwhile
  const bool was_behind = std::exchange(s.pushes.behind, false);
  const bool more = was_behind || !fetched.pushes.empty();
  skip(s, fetched.acked);
  acknowledged(s, fetched.acked);
  for (rsm::Push& push : fetched.pushes) {
    deliver(push);
    if (!s.bound || s.pushes.fetch_epoch != 0) return;
    if (s.pushes.behind) break;
  }
  // A fetch is bounded, and newer ones may have come since: look again until it is empty.
  if (more && !s.pushes.behind && has_room(s)) fetch(s);
  s.pushes.behind = s.pushes.behind || (more && s.pushes.fetch_epoch == 0);
}

void Pushes::acked(Session& s, PushId up_to, Mono now) {
  Session::Delivery& d = s.pushes;
  if (up_to <= d.acked || up_to > d.sent) return;  // old, or never sent
  acknowledged(s, up_to);
  d.ack_to = std::max(d.ack_to, up_to);
  if (!d.ack_due) {
    if (acks_due_.empty()) ack_at_ = now + kAckDelayNs;
    d.ack_due = true;
    acks_due_.push_back(s.num);
  }
  if (d.behind && has_room(s)) fetch(s);
}

// Acknowledgements join the next entry. If there is none, they wait briefly for further ones.
void Pushes::flush_acks(Mono now) {
  if (acks_due_.empty() || (proposals_.empty() && now < ack_at_)) return;
  write_acks(now);
}

void Pushes::write_acks(Mono now) {
  for (SessionNum num : std::exchange(acks_due_, {})) {
    Session* s = sessions_.find(num);
    if (s == nullptr) continue;
    s->pushes.ack_due = false;
    s->last_logged = now;
    proposals_.add(rsm::Acknowledge{num, s->pushes.ack_to});
  }
}

void Pushes::drop_acks() {
  for (SessionNum num : std::exchange(acks_due_, {}))
    if (Session* s = sessions_.find(num)) s->pushes.ack_due = false;
}

}  // namespace raftcs::server
