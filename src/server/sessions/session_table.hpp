// session_table.hpp: the sessions as this node mirrors them from applied entries, and (on a leader)
// the channels that they are bound to.
//
// What must hold: a session is bound to one channel at most, and that channel to it alone.
#pragma once

#include <unordered_map>

#include "rsm/ring.hpp"
#include "server/core/clients.hpp"
#include "server/sessions/admission.hpp"
#include "server/sessions/pending_calls.hpp"
#include "server/sessions/request_order.hpp"

namespace raftcs::server {

using rsm::kKeyCapability;
std::string key_name_in(const rsm::Capabilities& capabilities);

struct Session {
  SessionNum num;
  Uuid id;
  Uuid proof;
  HolderId holder;  // the process it belongs to, by the log
  uint64_t timeout_ms = 0;
  std::string key_name;  // of who opened it; empty: it came without a key
  RequestId highest_request;
  PendingCalls pending;  // admitted by this leader

  bool bound = false;
  net::ConnId conn = 0;
  wire::Channel channel = 0;
  uint64_t nonce = 0;     // the highest of `holder` that was bound: an earlier attempt is stale
  uint64_t epoch = 0;     // rises with every binding; fences fetched pushes
  uint32_t inflight = 0;  // requests accepted and not answered on this binding
  RequestOrder order;     // likewise
  Verdict refused_for = Verdict::accepted;  // the last one; accepted: its service is being made
  bool has_table_commands = false;          // without an answer; its later commands wait for them
  bool closing = false;                     // its end was proposed on this binding

  struct Delivery {
    PushId last;   // the highest there is; no client can have more
    PushId sent;   // delivered to this binding up to here
    PushId base;   // what the client had when it bound: the window counts from here
    PushId acked;  // acknowledged on this binding, or logged before
    rsm::Ring<uint32_t> unacked_sizes;  // of what was delivered to this binding, oldest first
    uint64_t unacked_bytes = 0;
    PushId ack_to;  // to be written up to here, if ack_due
    bool ack_due = false;
    uint64_t fetch_epoch = 0;  // they are being read, for this binding or one before; 0: not
    bool behind = false;       // there are some beyond `sent` that wait for room
  } pushes;

  Mono last_heard;     // by this leader, in this leadership
  Mono last_logged;    // when this leader last proposed anything for it
  Mono last_command;   // when this leader last let one in
  bool heard = false;  // since the last touch

  bool connected = true;        // as the log says
  bool here = false;            // as this leader sees it ...
  Mono here_since;              // ... and since when
  bool presence_asked = false;  // a proposal is under way

  DurationNs timeout_ns() const { return static_cast<DurationNs>(timeout_ms) * kNsPerMs; }
};

class SessionTable {
 public:
  SessionTable(NodeState& node, Clients& clients) : node_(node), clients_(clients) {}

  Session* find(SessionNum num);  // null: it has ended
  Session* find_id(const Uuid& id);
  Session* find_proof(const Uuid& proof);
  // The one bound to the channel; null: the client has been told why.
  Session* on(Connection& c, wire::Channel channel);
  size_t size() const { return sessions_.size(); }
  template <class Visit>
  void for_each(const Visit& visit) {
    for (auto& [num, session] : sessions_) visit(session);
  }

  Session& add(SessionNum num, const Uuid& id, const Uuid& proof, uint64_t timeout_ms);
  void erase(Session& s);
  void restore(const std::vector<rsm::SessionInfo>& sessions);  // in the place of all

  void bind(Connection& c, wire::Channel channel, Session& s);
  void unbind(Session& s);
  // Tells the channel why, if there is one.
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
