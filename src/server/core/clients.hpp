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

// What brings the answer to an administration call that waits.
enum class AnsweredBy : uint8_t { leader, apply_lane, node };

// Who asked for administration: a connection's correlation, or a local token.
struct AdminOrigin {
  bool local = false;
  net::ConnId conn = 0;
  uint64_t id = 0;
  uint64_t audit = 0;  // not 0: its outcome is told in the log
};

struct Connection {
  net::ConnId id = 0;
  CurveKey key;
  std::unordered_map<wire::Channel, Session*> channels;
  wire::FrameBuilder out;
  bool dirty = false;    // has frames to send
  bool greeted = false;  // said hello: is told of topology changes
  bool foreign = false;  // said hello to another cluster
  NodeId relayed_by;     // the member that carries it (relay/host.hpp); 0: none
  Mono last_frame;
  Mono probed;
};

class Clients {
 public:
  explicit Clients(NodeState& node) : node_(node) {}

  Connection& at(net::ConnId id);    // made if it is new
  Connection* find(net::ConnId id);  // null: it is gone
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
  std::vector<AnyWaitingCalls*> waiting;  // of all parts
  // Calls that nothing will answer any more. With the node all are over.
  void end_calls(AnsweredBy by, const Status& status);
  // A client drops a connection that brings what it does not take.
  Status too_large(const char* what, size_t bytes) const;
  void announce_topology();
  // A connection that has died shows when something is sent to it.
  void probe(net::ConnId id, Mono now);

  void take_frames();    // at the end of a turn, into the effects
  void sweep(Mono now);  // who has no session and has said nothing for long may come again

 private:
  NodeState& node_;
  std::unordered_map<net::ConnId, Connection> connections_;
  std::vector<net::ConnId> dirty_;
};

}  // namespace raftcs::server
