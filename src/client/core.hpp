// core.hpp: the engine's inside: all sessions, links and calls, and the rules between them.
//
// What a session is and may do is for its parts to say (session.hpp). Here they are joined to
// links, timers and events, in files by topic: connect.cpp (to a server and away from it),
// detours.cpp (to the leader through another member), links_io.cpp (frames in, links up and down),
// requests.cpp (commands), lookups.cpp (queries), nearby.cpp (members that answer them),
// admins.cpp, binding.cpp (pushes, signs of life), telling.cpp (states, topology), ending.cpp (loss
// and close) and shortage.cpp (when memory has run out); engine.cpp is the dispatcher and the
// clockwork.
//
// What must hold after every input
//  - a session with something to send is in dirty_, once; take_effects empties it;
//  - every session and link is armed for its due();
//  - no function here loops over all sessions except where a link or a cluster changed.
//
// Any input may end with std::bad_alloc. So an event is made first, with all that it carries, and
// what it tells of changes after that, without memory. All else is repaired by recover().
#pragma once

#include "client/engine.hpp"
#include "client/session.hpp"
#include "client/timers.hpp"

namespace raftcs::client {

// The weight of RFC 6298; the first sample counts whole.
inline void smooth(int64_t* average_us, int64_t sample_us) {
  *average_us = *average_us < 0 ? sample_us : *average_us + (sample_us - *average_us) / 8;
}

// What may come is not for one welcome to say: results of queries are as large as the servers'
// limits.payload_bytes, which may be 64 MiB, and a stored reply may be older than their limit.
inline wire::Limits decode_limits() {
  wire::Limits limits;
  limits.payload_bytes_max = 64 << 20;
  limits.frame_bytes_max = limits.payload_bytes_max + (2 << 20);  // behind small messages
  return limits;
}

constexpr const char* kLostBeforeAnswer = "the connection was lost before the answer";

// What becomes of a session's channel when it leaves a link.
enum class Fate : uint8_t {
  released,   // the server does not know it (any more): may be used again
  abandoned,  // the server may still answer on it
};

class Core {
 public:
  explicit Core(const std::array<uint64_t, 4>& seed) : random_(seed) {}

  // engine.cpp
  SessionHandle add(const SessionOptions& options);
  void tick(Mono now);
  Mono next_deadline();
  Effects take_effects(Mono now);
  Session& session(SessionHandle handle) { return *sessions_[handle - 1]; }
  bool has(SessionHandle h) const { return h != 0 && h <= sessions_.size() && sessions_[h - 1]; }
  void forget(SessionHandle handle) { sessions_[handle - 1].reset(); }
  void mark(Session& s);  // take_effects() looks at it, and arms it

  // connect.cpp
  void open(Session& s, Mono now);
  Status resume(Session& s, const Bytes& token, Mono now);
  Result<Bytes> export_session(Session& s);

  // requests.cpp
  void submit(Session& s, Engine::Call&& call, Mono now);
  bool cancel(Session& s, uint64_t op_id);
  void taken(Session& s, uint32_t life, uint64_t request);

  // lookups.cpp, admins.cpp
  void query(Session& s, Engine::Call&& call);
  void admin(Session& s, Engine::Call&& call, Mono now);

  // binding.cpp, ending.cpp
  void ack(Session& s, uint32_t life, PushId up_to);
  void close(Session& s, bool keep, Mono now);

  // links_io.cpp
  void receive(LinkId link, const Bytes& frame, Mono now);
  void drop_link(LinkId link, bool tell_transport, Mono now);
  void link_moves(LinkId link, Mono now);
  void link_trouble(LinkId link, const std::string& text);

  // shortage.cpp
  void recover(Mono now);

  uint64_t malformed = 0;
  bool was_interrupted = false;  // by std::bad_alloc: nothing may run before recover()

 private:
  // --- engine.cpp
  void on_session_timer(Session& s, Mono now);
  void on_link_timer(Link& link, Mono now);
  void expire_operations(Session& s, Mono now);
  void flush(Session& s, Mono now);
  void arm(Session& s) { timers_.arm(Timers::Owner::session, s.handle, s.due(), &s.armed); }
  void arm(Link& l) { timers_.arm(Timers::Owner::link, l.id, l.due(), &l.armed); }
  template <class M>
  void send(Link& link, M message) {
    link.frames.add(wire::ClientMessage(std::move(message)));
    touch(link);
  }
  void touch(Link& link) {
    if (!link.dirty) dirty_links_.push_back(link.id);
    link.dirty = true;
  }
  void expect(Link& link, Mono now) {
    if (link.expected++ == 0) {
      link.heard = now;
      link.probed = false;
      arm(link);
    }
  }
  void answered(Link& link) {
    RCS_CHECK(link.expected > 0);
    --link.expected;
  }

  // --- telling.cpp
  Event& emit(const Session& s, EventKind kind);
  Event& emit(const Session& s, EventKind kind, raftcs_status_t status, std::string text);
  void set_state(Session& s, SessionState state);
  Event& tell_state(Session& s, SessionState state);
  void warn(Session& s);
  void tell_topology();
  std::string late_text(const Session& s) const;
  std::string late_text(const Session& s, const PendingCall& c) const;

  // --- connect.cpp
  void start_new(Session& s);
  void begin_attempt(Session& s, Mono now);
  // All that are known of the cluster, each once, unless configured twice.
  Addresses addresses(const Session& s) const;
  bool is_own_address(const Session& s, const std::string& address) const;
  // Who is said to lead. Whoever serves the session does, at the address that it was reached at:
  // the one its servers tell need not be reachable from here.
  Way leader_for(const Session& s, Mono now) const;
  Link* acquire(const Way& way, const Session& s, Mono now);
  void attach(Session& s, Link* link, Mono now);
  void detach(Session& s, Fate fate, Mono now);
  void unuse(Link& link, Mono now);
  void ask(Session& s, Mono now);
  Way redirect_of(const Link& link, Mono now) const;
  void retry(Session& s, const Way& hint, DurationNs not_before, Mono now);
  void leader_calls(const Link& link, Mono now);
  void leave(Session& s, const Way& hint, Fate fate, Mono now);
  void refuse_server(Session& s, raftcs_status_t status, const char* text, Mono now);
  void bind(Session& s, uint64_t timeout_ms, Mono now);
  void attempt_timed_out(Session& s, Mono now);
  Way no_answer(Session& s, Mono now);  // gives a better way to the leader, if there is one
  bool is_said_to_lead(const Session& s) const;
  std::string why_no_answer(const Session& s) const;
  void note_rejection(Session& s, const wire::SessionRejected& m, const Way& hint);
  bool taken_from(Session& s, const wire::SessionRejected& m, Mono now);
  void on_created(Session& s, const wire::SessionCreated& m, Mono now);
  void on_continued(Session& s, const wire::SessionContinued& m, Mono now);
  void on_rejected(Session& s, const wire::SessionRejected& m, Mono now);
  void on_closed(Session& s, const wire::SessionClosed& m, Mono now);
  Way usable_hint(Session& s, const wire::LeaderHint& hint, const Link& here, Mono now);
  bool proof_refused(Session& s, const wire::SessionRejected& m, Mono now);

  // --- detours.cpp
  Way way_through_member(const Cluster& cluster, NodeId leader,
                         const net::CredentialsPtr& credentials, Mono now) const;
  Way way_to(const Cluster& cluster, const wire::LeaderHint& leader,
             const net::CredentialsPtr& credentials, Mono now) const;
  Way find_detour(Cluster* cluster, const Way& tried, const net::CredentialsPtr& credentials,
                  Mono now);
  DurationNs connect_ns(const Session& s, const Way& way, DurationNs full, Mono now) const;
  void look_at_way(Link& link, Mono now);
  void leave_relays(const Link& straight, Mono now);
  void try_straight(Link& link, Mono now);
  void relay_ended(Link& link, wire::Welcome& m, Mono now);

  // --- requests.cpp
  struct CommandsOut;
  bool admit(Session& s, EventKind kind, const Engine::Call& call);
  static void count_in(Session& s, Mono deadline);
  void flush_commands(Session& s, Mono now);
  bool too_large(const Link& link, const Bytes& payload) const;
  std::string too_large_text(const Link& link, const Bytes& payload) const;
  void on_response(Session& s, wire::Response& m, Mono now);
  void on_request_error(Session& s, const wire::RequestError& m, Mono now);
  void hold(Session& s, Mono* until, uint64_t retry_after_ms, Mono now);
  Event& end_command(Session& s, uint64_t op_id, uint64_t tag, int32_t outcome, uint64_t request);
  Event& fail_command(Session& s, uint64_t op_id, uint64_t tag, int32_t outcome, uint64_t request,
                      raftcs_status_t status, std::string text);
  template <class IsIt>
  size_t end_commands(Session& s, IsIt&& is_it, raftcs_status_t status, const std::string& text);
  void expire_commands(Session& s, Mono now, Mono* earliest);

  // --- lookups.cpp
  void flush_queries(Session& s, Mono now);
  void ready_queries(Session& s);    // all waiting ones, in order
  void requeue_queries(Session& s);  // those sent on the link being left
  void end_call(Session& s, uint32_t slot, raftcs_status_t status, int32_t outcome,
                std::string text, Bytes data = {});
  void end_calls(Session& s, raftcs_status_t status, const char* text, bool admins_too);
  void expire_calls(Session& s, Mono now, Mono* earliest);
  void on_query_response(Link& link, wire::QueryResponse& m, Mono now);

  void send_query(Session& s, Link& link, uint32_t slot, Mono now);
  void no_longer_sent(Session& s, const PendingCall& c);
  void ask_again(Session& s, uint32_t slot);  // a query that was sent
  void resend_overdue(Session& s, Mono now);
  Link* link_for(Session& s, const PendingCall& c, Link* near, Mono now);
  Link* any_member(const Session& s, const PendingCall& c, Mono now) const;
  void dial_all(Session& s, Mono now);

  // --- nearby.cpp
  Nearby* nearby_of(Session& s);
  void leave_nearby(Session& s, Mono now);
  void let_go(const Nearby::Member& member, Mono now);
  void connect_nearby(Session& s, Mono now);
  Link* nearest(Session& s, Mono now);
  void measure(Link& link, Mono now);
  void measured(Link& link, bool is_news, Mono now);
  void leave_alone(const Link& link, Mono now);
  void ask_others(Link& link, Mono now);
  void nearby_lost(LinkId id, Mono now);

  // --- admins.cpp
  void start_admin(uint32_t slot, Mono now);
  void send_admin(uint32_t slot, Mono now);
  void release_admin(uint32_t slot, Mono now);
  void leave_link(const PendingCall& c, uint64_t correlation, Mono now);
  void retry_admin(uint32_t slot, const Way& hint, Mono now);
  void look_at_admins(Session& s, Mono now);
  void admin_link_lost(uint32_t slot, Mono now);
  Way cannot_ask(const PendingCall& c, Mono now);  // as no_answer
  void on_admin_reply(Link& link, wire::AdminReply& m, Mono now);
  void on_unsupported(Link& link, const wire::Unsupported& m);

  // --- binding.cpp
  void on_push(Session& s, wire::Push& m);
  void on_push_reset(Session& s, const wire::PushReset& m);
  void fetch_dropped(Session& s, Mono now);
  void flush_ack(Session& s, Mono now);
  void look_at_keep_alive(Session& s, Mono now);
  void on_keep_alive_reply(Session& s, const wire::KeepAliveReply& m, Mono now);

  // --- ending.cpp
  void lose(Session& s, raftcs_status_t status, const std::string& text, Fate fate, Mono now);
  void expired(Session& s, Fate fate, Mono now);
  void end_all_commands(Session& s, raftcs_status_t status, const std::string& text,
                        bool keep_unapplied);
  void end_for_close(Session& s);
  void finish_close(Session& s, Fate fate, Mono now);

  // --- shortage.cpp
  void forget_links(Mono now);
  void recover(Session& s, Mono now);

  // --- links_io.cpp
  void dispatch(Link& link, wire::ServerMessage& message, Mono now);
  void on_welcome(Link& link, wire::Welcome& m, Mono now);
  Session* session_on(Link& link, wire::Channel channel);

  Random random_;
  Timers timers_;
  Directory directory_;
  Links links_;
  AllNearby nearby_;
  Calls calls_;
  std::vector<std::unique_ptr<Session>> sessions_;  // [handle - 1]
  std::vector<SessionHandle> dirty_;
  std::vector<LinkId> dirty_links_;
  bool topology_dirty_ = false;
  Effects effects_;
  const wire::Limits limits_ = decode_limits();
  wire::ServerSink inbox_;
};

}  // namespace raftcs::client
