// session_table.hpp: the sessions as this node mirrors them from applied entries, and (on a leader)
// the channels that they are bound to.
//
// What must hold: a session is bound to one channel at most, and that channel to it alone.
#pragma once

#include <map>
#include <set>
#include <unordered_map>

#include "rsm/ring.hpp"
#include "server/admission/admission.hpp"
#include "server/admission/refusal.hpp"
#include "server/admission/request_order.hpp"
#include "server/core/clients.hpp"
#include "server/metering/pending_calls.hpp"

namespace raftcs::server {

using rsm::kKeyCapability;
std::string key_name_in(const rsm::Capabilities& capabilities);

struct Session {
  SessionNum num;
  Uuid id;
  Uuid proof;
  HolderId holder;  // the process that owns the session, according to the log
  uint64_t timeout_ms = 0;
  std::string key_name;  // the key that opened the session; empty without authentication
  rsm::Capabilities capabilities;
  RequestId highest_request;
  RequestId highest_evaluated;  // of its commands that this node has passed to table services
  RequestId last_after_gap;     // the latest of those that may have passed a lower id
  PendingCalls pending;         // admitted by this leader
  RequestId collected_below;    // lowest_pending of the last keep-alive
  RequestId released_below;     // the highest such id that was proposed on this binding
  // See Renewal. Set by a subscription, a deterministic service, or a read of `ctx.session`.
  bool is_followed = false;
  std::set<ServiceNum> table_services;  // that have replied to its commands

  struct Use {
    bool has_written = false;  // it has sent a command that is not a subscription
    bool has_vouched = false;
    Term noted_in{};  // when this node has proposed an rsm::NoteWriter
  };
  std::map<ServiceNum, Use> uses;  // its commands and pushes on this node, if keys are required
  Term opened_here_in;             // `uses` is complete while this term lasts
  std::map<ServiceNum, std::string> writes_to;  // services, as the log has noted them
  bool is_revoked = false;                      // it cannot be bound again, and so expires

  bool bound = false;
  net::ConnId conn = 0;
  wire::Channel channel = 0;
  uint64_t nonce = 0;     // the highest nonce bound for `holder`; lower ones are stale
  uint64_t epoch = 0;     // rises with every binding; fences fetched pushes
  uint32_t inflight = 0;  // requests accepted and not answered on this binding
  RequestOrder order;     // the rejected commands on this binding
  Refusal refused_for = Refusal::behind_refused;  // the last refusal
  ServiceNum waits_for;  // the table service that has its unanswered commands; later ones wait
  bool closing = false;  // closing was proposed on this binding

  struct Delivery {
    PushId last;   // the session's highest push id; no client can have a higher one
    PushId sent;   // delivered to this binding up to here
    PushId base;   // the client's last push when it bound; the window starts here
    PushId acked;  // acknowledged on this binding, or logged before
    rsm::Ring<uint32_t> unacked_sizes;  // sizes of unacknowledged pushes, oldest first
    uint64_t unacked_bytes = 0;
    PushId ack_to;  // the acknowledgement to propose, if ack_due
    bool ack_due = false;
    uint64_t fetch_epoch = 0;  // the binding epoch of the fetch in progress; 0: none
    bool behind = false;       // pushes after `sent` wait for room in the window
  } pushes;

  Mono last_heard;     // when this leader last heard from the client, in this term
  Mono last_logged;    // when this leader last proposed anything for it
  Mono last_command;   // when this leader last admitted a command
  bool heard = false;  // the session was active since the last touch

  bool connected = true;        // the client's presence according to the log
  bool here = false;            // the client's presence as this leader observes it
  Mono here_since;              // when `here` last changed
  bool presence_asked = false;  // a presence change is proposed and not yet applied

  DurationNs timeout_ns() const { return static_cast<DurationNs>(timeout_ms) * kNsPerMs; }
};

class SessionTable {
 public:
  SessionTable(NodeState& node, Clients& clients) : node_(node), clients_(clients) {}

  Session* find(SessionNum num);  // returns null if the session has ended
  Session* find_id(const Uuid& id);
  Session* find_by_secret(const Uuid& proof);
  // Returns the session bound to the channel. If there is none, notifies the client and returns
  // null.
  Session* on(Connection& c, wire::Channel channel);
  size_t size() const { return sessions_.size(); }
  template <class Visit>
  void for_each(const Visit& visit) {
    for (auto& [num, session] : sessions_) visit(session);
  }

  Session& add(SessionNum num, const Uuid& id, const Uuid& proof, uint64_t timeout_ms);
  void erase(Session& s);
  void restore(const std::vector<rsm::SessionInfo>& sessions);  // replaces all sessions

  void bind(Connection& c, wire::Channel channel, Session& s);
  void unbind(Session& s);
  // Unbinds the session, and sends the reason to its channel if it has one.
  void drop_binding(Session& s, wire::CloseReason reason);
  void close_all(wire::CloseReason reason);

 private:
  NodeState& node_;
  Clients& clients_;
  std::unordered_map<SessionNum, Session> sessions_;
  std::unordered_map<Uuid, SessionNum> by_id_;
  std::unordered_map<Uuid, SessionNum> by_proof_;
  uint64_t epochs_ = 0;
};

}  // namespace raftcs::server
