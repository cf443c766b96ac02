// session.hpp: one client session: its components and its phase.
//
// Phases:
//
//   idle --open--> waiting <--> linking --> asking --> bound --> (lost | closed)
//                     ^            |           |          |
//                     +------------+-----------+----------+   rejected, silent, link lost
//
// waiting: until search.wake_at(). linking: on a link without welcome. asking: create or continue
// is sent. bound: the server serves the session on (link, channel). `shown` is what callers see.
//
// What must hold
//  1 link is null exactly in idle, waiting, lost and closed; channel belongs to it.
//  2 armed <= due() after every input.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/earliest.hpp"
#include "client/backoff.hpp"
#include "client/calls.hpp"
#include "client/commands.hpp"
#include "client/contact.hpp"
#include "client/identity.hpp"
#include "client/links.hpp"
#include "client/own_writes.hpp"
#include "client/pushes.hpp"
#include "client/refused_queries.hpp"
#include "client/search.hpp"

namespace raftcs::client {

constexpr DurationNs kForeignOnlyMinNs = 10 * kNsPerSecond;
constexpr DurationNs kAttemptMinNs = 100 * kNsPerMs;
constexpr DurationNs kStallMinNs = 10 * kNsPerSecond;

enum class Phase : uint8_t { idle, waiting, linking, asking, bound, lost, closed };

// Queries that wait for the session's link, or for their answer on it.
class SessionQueries {
 public:
  Mono due() const { return earliest(held_until, overdue_at, look_at); }
  // never(): no query is in flight on the session's link.
  Mono unanswered_since() const { return inflight > 0 ? answered_at : Mono::never(); }

 private:
  friend class Queries;
  std::vector<uint64_t> ready;  // correlation ids to send; may be stale
  std::map<std::string, RefusedQueries, std::less<>> refused;  // by service, while some wait
  uint32_t inflight = 0;                                       // sent and not answered
  Mono answered_at;                 // the last reply, or when `inflight` rose from 0
  Mono held_until = Mono::never();  // after BUSY
  uint32_t outside = 0;             // sent outside of the session and not answered
  Mono overdue_at = Mono::never();  // no query is overdue earlier
  Mono look_at = Mono::never();     // when to look for a member for the waiting queries
  Mono dial_at = Mono::never();     // when to dial all members, while the session is unbound
};

class SessionAdmins {
 public:
  explicit SessionAdmins(uint64_t first_turn) : turn(first_turn) {}
  Mono due() const { return look_at; }

 private:
  friend class Admins;
  uint64_t turn;                 // the round-robin position of the next admin call
  Mono look_at = Mono::never();  // no admin call needs attention earlier
};

struct Nearby;
class SessionNearby {
 public:
  bool is_used() const { return group != nullptr; }  // if false, queries go to the session's server

 private:
  friend class NearestReads;
  Nearby* group = nullptr;
};

struct Session {
  Session(SessionHandle h, const SessionOptions& o, uint64_t turn)
      : handle(h), options(o), search(o, turn), contact(o), commands(o), pushes(o), admins(turn) {
    pause.configure(o.backoff_min_ns, o.backoff_max_ns);
    commands.set_patience(contact.timeout_ns());
    who.cluster = o.cluster;
    if (options.use == nullptr) options.use = std::make_shared<SessionUse>();
    if (options.own_writes == nullptr) options.own_writes = std::make_shared<OwnWrites>();
  }

  SessionHandle handle;
  SessionOptions options;
  Phase phase = Phase::idle;
  SessionState shown = SessionState::disconnected;
  bool closing = false;
  raftcs_status_t lost_status = RAFTCS_OK;
  std::string rejection;  // for the calls that follow a loss with SESSION_REJECTED

  Identity who;
  Uuid last_cluster;  // it stays while who.cluster is zero again; zero: none was met
  Search search;
  Contact contact;
  Commands commands;
  Pushes pushes;
  SessionQueries queries;
  SessionNearby nearby;
  SessionAdmins admins;
  CallList calls;  // queries and admin calls without an answer

  Cluster* cluster = nullptr;
  uint64_t topology_told = 0;

  // The link to the server that is being tried, or that serves the session.
  Link* link = nullptr;
  wire::Channel channel = 0;
  Mono opened_at;
  Mono bound_since;
  bool progressed = false;  // a response or a push came during this binding
  bool was_bound = false;

  Backoff pause;                             // after BUSY and NO_LEADER
  Mono commands_held_until = Mono::never();  // after BUSY
  std::string last_refusal;                  // of a command; it also delays the later ones
  Mono refused_until;                        // the end of the pause that it has caused
  Mono attempt_until = Mono::never();        // deadline of the phases linking and asking
  DurationNs connect_ns = 0;                 // the silence that ends the phase linking
  Mono deadline_at = Mono::never();          // no operation's deadline is earlier
  Mono close_until = Mono::never();
  Mono armed = Mono::never();
  bool dirty = false;  // something is to be sent
  SessionInfo counters;

  // All known addresses of the cluster, each once unless configured twice.
  Addresses addresses() const;
  bool is_own_address(const std::string& address) const;
  // Call once the operation is stored. If storing failed later, it would stay outstanding forever.
  void count_in(Mono deadline) {
    ++counters.submitted;
    ++counters.outstanding;
    deadline_at = std::min(deadline_at, deadline);
  }
  // Pauses for the server's retry delay or the backoff, whichever is longer.
  void hold(Mono* until, uint64_t retry_after_ms, Random& random, Mono now);
  // The last refusal that has delayed the command, or an empty string.
  std::string_view refusal_of(const Command& c) const {
    return c.submitted_at <= refused_until ? last_refusal : std::string_view();
  }
  void set_timeout(uint64_t ms) {
    contact.timeout_ms = ms;
    commands.set_patience(contact.timeout_ns());
  }
  // If only servers that can never serve the session reply for this long, its cluster is gone.
  DurationNs foreign_only_ns() const { return std::max(contact.timeout_ns(), kForeignOnlyMinNs); }
  // The timeout of each of the steps of one attempt. It is short while an existing session may
  // expire, and grows with each attempt, so that a slow network still works.
  DurationNs attempt_ns() const {
    const DurationNs full = std::max(options.connect_timeout_ns, kNsPerMs);
    if (!who.is_created()) return full;
    const DurationNs share = std::max(contact.timeout_ns() / 4, kAttemptMinNs);
    return std::min(full, share * std::max(search.attempt(), 1u));
  }
  // A command or query that is unanswered for this long on a live link counts as lost. The session
  // then rebinds, which resends it (CLI-09). The limit is long, to spare slow operations (CMD-21).
  Mono stalled_at() const {
    const DurationNs patience = std::max(6 * contact.interval_ns(), kStallMinNs);
    const Mono at = std::min(commands.answered_at(), queries.unanswered_since());
    return at == Mono::never() ? at : at + patience;
  }
  // When to request dropped pushes again; later if the application keeps many unacknowledged. This
  // is never before the binding counts as settled, so the rebind needs no backoff (Core::leave).
  Mono fetch_dropped_at() const {
    if (!pushes.wants_dropped() || closing) return Mono::never();
    const bool soon = progressed && pushes.is_half_free();
    return bound_since + (soon ? search.shortest_pause() : search.longest_pause());
  }
  // For a call that waits here. It must reach the server with enough time for the queue there.
  // Time without a connection is no sign of overload.
  bool is_too_late(Deadline deadline, DurationNs latency_ns, Mono now) const {
    deadline.since = std::max(deadline.since, bound_since);
    return now < deadline.at && deadline.is_too_late(now, std::max(latency_ns, kReplyMarginNs / 2));
  }
  // Only commands and keep-alives release replies and report new session hooks. So once a command
  // has been sent, other messages do not replace a keep-alive.
  void sent_other_than_command(Mono now) {
    if (!commands.has_sent()) contact.sent(now);
  }
  void rely_on() const { options.use->raise_to(SessionUse::Level::relied_on); }
  OwnWrites& own_writes() const { return *options.own_writes; }
  void meet_cluster(const Uuid& id) {
    if (!last_cluster.is_zero() && last_cluster != id) own_writes().forget();
    who.cluster = last_cluster = id;
  }
  bool bound() const { return phase == Phase::bound; }
  bool searching() const {
    return phase == Phase::waiting || phase == Phase::linking || phase == Phase::asking;
  }
  bool ended() const { return phase == Phase::lost || phase == Phase::closed; }
  Mono risky_at() const {
    return who.is_created() && (searching() || bound()) ? contact.risky_at() : Mono::never();
  }
  Mono due() const {
    Mono at = earliest(deadline_at, commands_held_until, queries.due(), admins.due(),
                       commands.claim_until(), close_until, risky_at());
    if (phase == Phase::waiting) at = std::min(at, search.wake_at());
    if (phase == Phase::linking || phase == Phase::asking) at = std::min(at, attempt_until);
    if (phase == Phase::linking) at = std::min(at, search.race.due());
    if (!bound()) return at;
    return earliest(at, fetch_dropped_at(), stalled_at(), commands.widen_at(),
                    contact.keep_alive_at(commands.answered_at()));
  }
};

using SessionList = std::vector<std::unique_ptr<Session>>;  // [handle - 1]; null: forgotten

}  // namespace raftcs::client
