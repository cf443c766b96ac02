// clients.hpp: the connections to clients, and the messages that are sent on them.
//
// Messages to a client are batched into one frame per event-loop iteration. Administration calls,
// both remote and in-process, are also answered here.
//
// Threads: none.
#pragma once

#include <string>
#include <unordered_map>
#include <vector>

#include "server/core/audit.hpp"
#include "server/core/node_state.hpp"

namespace raftcs::server {

struct Session;         // sessions/session_table.hpp
class AnyWaitingCalls;  // waiting_calls.hpp

// The component that completes a pending administration call.
enum class AnsweredBy : uint8_t { leader, apply_lane, node };

// The origin of an administration call. `id` is a remote call's correlation id or a local token.
struct AdminOrigin {
  bool local = false;
  net::ConnId conn = 0;
  uint64_t id = 0;
  uint64_t audit = 0;  // if not 0, the outcome is written to the audit log
};

struct Connection {
  net::ConnId id = 0;
  CurveKey key;
  std::unordered_map<wire::Channel, Session*> channels;
  wire::FrameBuilder out;
  bool dirty = false;    // has frames to send
  bool greeted = false;  // the client sent a hello, and receives topology changes
  bool foreign = false;  // the client's hello named another cluster
  NodeId relayed_by;     // the member that relays this connection (relay/host.hpp), or 0
  Mono last_frame;
  Mono probed;
};

class Clients {
 public:
  explicit Clients(NodeState& node) : node_(node) {}

  Connection& at(net::ConnId id);    // creates the connection if it is new
  Connection* find(net::ConnId id);  // returns null if the connection is gone
  void forget(net::ConnId id) { connections_.erase(id); }
  size_t count() const { return connections_.size(); }
  template <class Visit>
  void for_each(const Visit& visit) {
    for (auto& [id, connection] : connections_) visit(connection);
  }

  void send(Connection& c, const wire::ServerMessage& message);
  void mark_dirty(Connection& c);  // after something was added to c.out
  void reject(Connection& c, wire::Channel channel, uint64_t nonce, wire::RejectReason reason,
              const std::string& text, uint64_t retry_after_ms = 0);
  void answer(const AdminOrigin& origin, Status status, std::string json = {});
  Audit audit;
  std::vector<AnyWaitingCalls*> waiting;  // the pending calls of all components
  // Fails the pending calls that depend on `by`. AnsweredBy::node fails all of them.
  void end_calls(AnsweredBy by, const Status& status);
  // Returns the error to send instead of an oversized message, on which a client would disconnect.
  Status too_large(const char* what, size_t bytes) const;
  void announce_topology();
  // Sends a message on a silent connection, because only sending reveals that it is dead.
  void probe(net::ConnId id, Mono now);

  void take_frames();    // moves the frames into the effects at the end of an iteration
  void sweep(Mono now);  // forgets idle connections without sessions; they may return

 private:
  NodeState& node_;
  std::unordered_map<net::ConnId, Connection> connections_;
  std::vector<net::ConnId> dirty_;
};

}  // namespace raftcs::server
