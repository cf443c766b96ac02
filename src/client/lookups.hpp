// lookups.hpp: queries. They change nothing, so the engine sends one again whenever an answer
// may not come: on another link, or after NOT_LEADER, NO_LEADER and BUSY (QRY-05, QRY-06).
// They go to the nearest member if the session asks for that and one is near (nearest_reads.hpp).
// Otherwise linearizable queries need the bound session. While there is none, stale and bounded
// queries go to any member, independently of the search for the leader.
#pragma once

#include <string>

#include "client/nearest_reads.hpp"
#include "client/outputs.hpp"

namespace raftcs::client {

class Queries {
 public:
  // What a response reveals about the session that sent the query. The caller acts on it.
  struct SessionNews {
    enum class Kind : uint8_t { none, not_leader, expired };
    Kind kind = Kind::none;
    Session* session = nullptr;
  };

  Queries(const SessionList& sessions, Calls& calls, Links& links, Random& random, Outputs& out)
      : sessions_(sessions),
        calls_(calls),
        links_(links),
        random_(random),
        out_(out),
        nearest_(links, out) {}

  void add(Session& s, Engine::Call&& call, Mono now);
  void flush(Session& s, Mono now) {
    if (!s.queries.ready.empty()) send_ready(s, now);
    if (!s.queries.refused.empty()) send_refused(s, now);
  }
  [[nodiscard]] SessionNews on_response(Link& link, wire::QueryResponse& m, Mono now);
  Event& end(Session& s, uint32_t slot, raftcs_status_t status, int32_t outcome, std::string text,
             Bytes data = {});
  void tick(Session& s, Mono now);

  static void end_pause(Session& s) { s.queries.held_until = Mono::never(); }
  void ready_all(Session& s);  // queues all waiting queries, in order
  void requeue(Session& s);    // requeues the queries sent on the link that the session is leaving
  // Both require that the session's queries have ended, but watches outlive a lost one.
  void session_lost(Session& s, Mono now);
  void session_closed(Session& s, Mono now);

  void link_ready(Link& link, Mono now);
  void link_timer(Link& link, Mono now) { nearest_.measure(link, now); }
  static void on_topology(Link& link, bool is_news, Mono now) {
    NearestReads::measured(link, is_news, now);
  }
  void link_moves(const Link& link, Mono now);
  void link_lost(const Link& link, Mono now);
  void forget_links();  // all links were dropped; needs no memory

 private:
  static bool goes_without_session(const Session& s, const PendingCall& c);
  static bool may_go_early(const Session& s, const PendingCall& c);
  void deliver_early_reply(Session& s, uint32_t slot);
  void send_ready(Session& s, Mono now);
  static RefusedQueries* refused_like(Session& s, const PendingCall& c);  // null: none waits
  void wait_for_room(Session& s, uint32_t slot, uint64_t retry_after_ms, Mono now);
  void send_refused(Session& s, Mono now);
  void release(Session& s, RefusedQueries& refused, Mono now);
  void send_query(Session& s, Link& link, uint32_t slot, Mono now);
  void no_longer_sent(Session& s, const PendingCall& c);
  void ask_again(Session& s, uint32_t slot);  // resends a query
  bool continues_watch(Session& s, uint32_t slot, wire::QueryResponse& m, Mono now);
  void resend_overdue(Session& s, Mono now);
  Link* link_for(Session& s, const PendingCall& c, Link* near, Mono now);
  Link* any_member(const Session& s, const PendingCall& c, Mono now) const;
  void dial_all(Session& s, Mono now);

  const SessionList& sessions_;
  Calls& calls_;
  Links& links_;
  Random& random_;
  Outputs& out_;
  NearestReads nearest_;
};

}  // namespace raftcs::client
