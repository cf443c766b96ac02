// admins.hpp: administration calls, to a specific server or to the leader.
//
// They need no session. A call that may have been received is never resent, unless the reply said
// that a non-leader did nothing; so losing the link while waiting completes it as UNKNOWN. A call
// to a specific server takes that server's reply as final. Other calls start at the server that the
// session is bound to, and return to it on every second attempt.
#pragma once

#include <string>

#include "client/outputs.hpp"
#include "client/relay_routes.hpp"

namespace raftcs::client {

class Admins {
 public:
  Admins(const SessionList& sessions, Calls& calls, Links& links, Detours& detours, Random& random,
         Outputs& out)
      : sessions_(sessions),
        calls_(calls),
        links_(links),
        detours_(detours),
        random_(random),
        out_(out) {}

  void add(Session& s, Engine::Call&& call, Mono now);
  void end(Session& s, uint32_t slot, raftcs_status_t status, int32_t outcome, std::string text,
           Bytes data = {});
  void time_out(Session& s, uint32_t slot, std::string text, Mono now);
  void tick(Session& s, Mono now);  // when s.admins is due
  // All links were dropped. Ends the call with `why` if it was sent; otherwise retries it.
  void restart(Session& s, uint32_t slot, const char* why, Mono now);
  static void session_closed(Session& s) { s.admins.look_at = Mono::never(); }
  static std::string why_no_answer(const PendingCall& c);

  void on_reply(Link& link, wire::AdminReply& m, Mono now);
  void on_unsupported(const Link& link, const wire::Unsupported& m);
  void link_ready(const Link& link, Mono now);
  void link_trouble(const Link& link, const std::string& text, ConnectCause cause);
  void link_lost(const Link& link, Mono now);
  void relay_ended(const Link& link);

 private:
  static std::string no_answer_json(const PendingCall& c);
  Session& session(SessionHandle handle) const { return *sessions_[handle - 1]; }
  template <class Visit>
  void for_each_on(const Link& link, Visit&& visit);
  void start_admin(uint32_t slot, Mono now);
  void await_welcome(uint32_t slot, Mono now);
  void send_admin(uint32_t slot, Mono now);
  void release_admin(uint32_t slot, Mono now);
  void leave_link(const PendingCall& c, uint64_t correlation, Mono now);
  void retry_admin(uint32_t slot, const Way& hint, Mono now);
  Way cannot_ask(const PendingCall& c, Mono now);

  const SessionList& sessions_;
  Calls& calls_;
  Links& links_;
  Detours& detours_;
  Random& random_;
  Outputs& out_;
};

}  // namespace raftcs::client
