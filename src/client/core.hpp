// core.hpp: the engine's inside: all sessions, links and calls, and the rules between them.
//
// What a session is and may do is for its parts to say (session.hpp). Queries, Admins and Detours
// own their state, write to Outputs and never call Core. Core passes them their inputs and runs the
// sessions, in files by topic: connect.cpp (to a server and away from it), links_io.cpp (frames in,
// links up and down), requests.cpp (commands, admission, deadlines), binding.cpp (pushes, signs of
// life), telling.cpp (states, topology), ending.cpp (loss and close) and out_of_memory.cpp (when
// memory has run out); engine.cpp is the dispatcher and the clockwork.
//
// What must hold after every input
//  - a session with something to send is marked, once; take_effects flushes it;
//  - every session and link is armed for its due();
//  - no function here loops over all sessions except where a link or a cluster changed.
//
// Any input may end with std::bad_alloc. So an event is made first, with all that it carries, and
// what it tells of changes after that, without memory. All else is repaired by recover().
#pragma once

#include "base/check_sink.hpp"
#include "client/admins.hpp"
#include "client/relay_routes.hpp"
#include "client/engine.hpp"
#include "client/lookups.hpp"
#include "client/outputs.hpp"
#include "client/session.hpp"
#include "client/timers.hpp"

namespace raftcs::client {

// What may come is not for one welcome to say: results of queries are as large as the servers'
// limits.payload_bytes, which may be 64 MiB, and a stored reply may be older than their limit.
inline wire::Limits decode_limits() {
  wire::Limits limits;
  limits.payload_bytes_max = 64 << 20;
  limits.frame_bytes_max = limits.payload_bytes_max + (2 << 20);  // behind small messages
  return limits;
}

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

  // connect.cpp
  void open(Session& s, Mono now);
  Status resume(Session& s, const Bytes& token, Mono now);
  Result<Bytes> export_session(Session& s);

  // requests.cpp
  void submit(Session& s, Engine::Call&& call, Mono now);
  bool cancel(Session& s, uint64_t op_id);
  void taken(Session& s, uint32_t life, uint64_t request);
  void query(Session& s, Engine::Call&& call, Mono now);
  void admin(Session& s, Engine::Call&& call, Mono now);

  // binding.cpp, ending.cpp
  void ack(Session& s, uint32_t life, PushId up_to);
  void close(Session& s, bool keep, Mono now);

  // links_io.cpp
  void receive(LinkId link, const Bytes& frame, Mono now);
  void drop_link(LinkId link, bool tell_transport, Mono now);
  void link_moves(LinkId link, Mono now);
  void handshake_progressed(LinkId link, Mono at);
  void link_trouble(LinkId link, const std::string& text, ConnectCause cause);
  void link_refused(LinkId link);

  // out_of_memory.cpp
  void recover(Mono now);

  uint64_t malformed = 0;
  bool was_interrupted = false;  // by std::bad_alloc: nothing may run before recover()

 private:
  // --- engine.cpp
  void on_session_timer(Session& s, Mono now);
  void on_link_timer(Link& link, Mono now);
  void expire_operations(Session& s, Mono now);
  void flush(Session& s, Mono now);
  void report_failed_check();

  // --- telling.cpp
  void set_state(Session& s, SessionState state);
  Event& tell_state(Session& s, SessionState state);
  void warn(Session& s);
  void tell_topology();
  std::string late_text(const Session& s) const;
  std::string late_text(const Session& s, const PendingCall& c) const;

  // --- connect.cpp
  void start_new(Session& s);
  void begin_attempt(Session& s, Mono now);
  void attach(Session& s, Link* link, Mono now);
  void detach(Session& s, Fate fate, Mono now);
  void ask(Session& s, Mono now);
  void retry(Session& s, const Way& hint, DurationNs not_before, Mono now);
  void leader_calls(const Link& link, Mono now);
  void leave(Session& s, const Way& hint, Fate fate, Mono now);
  void refuse_server(Session& s, raftcs_status_t status, const char* text, Mono now);
  void bind(Session& s, uint64_t timeout_ms, Mono now);
  void race_others(Session& s, Mono now);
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

  // --- requests.cpp
  struct CommandsOut;
  bool admit(Session& s, EventKind kind, const Engine::Call& call);
  void flush_commands(Session& s, Mono now);
  void on_response(Session& s, wire::Response& m, Mono now);
  void on_request_error(Session& s, const wire::RequestError& m, Mono now);
  Event& end_command(Session& s, uint64_t op_id, uint64_t tag, int32_t outcome, uint64_t request);
  Event& fail_command(Session& s, uint64_t op_id, uint64_t tag, int32_t outcome, uint64_t request,
                      raftcs_status_t status, std::string text);
  template <class IsIt>
  size_t end_commands(Session& s, IsIt&& is_it, raftcs_status_t status, const std::string& text);
  void expire_commands(Session& s, Mono now, Mono* earliest);
  void end_call(Session& s, uint32_t slot, raftcs_status_t status, std::string text);
  void end_calls(Session& s, raftcs_status_t status, const char* text, bool admins_too);
  void expire_calls(Session& s, Mono now, Mono* earliest);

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

  // --- out_of_memory.cpp
  void forget_links(Mono now);
  void recover(Session& s, Mono now);

  // --- links_io.cpp
  void dispatch(Link& link, wire::ServerMessage& message, Mono now);
  void on_welcome(Link& link, wire::Welcome& m, Mono now);
  void on_query_response(Link& link, wire::QueryResponse& m, Mono now);
  void leave_relays(const Link& straight, Mono now);
  void try_straight(Link& link, Mono now);
  void relay_ended(Link& link, wire::Welcome& m, Mono now);
  Session* session_on(Link& link, wire::Channel channel);

  Random random_;
  Timers timers_;
  Directory directory_;
  Links links_;
  Calls calls_;
  SessionList sessions_;
  Outputs out_{links_, timers_};
  Detours detours_{links_, out_};
  Queries queries_{sessions_, calls_, links_, random_, out_};
  Admins admins_{sessions_, calls_, links_, detours_, random_, out_};
  bool topology_dirty_ = false;
  UnownedChecks unowned_checks_;
  const wire::Limits limits_ = decode_limits();
  wire::ServerSink inbox_;
};

}  // namespace raftcs::client
