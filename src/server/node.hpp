// node.hpp: a whole node as a value: consensus, sessions' routing, admission, lanes.
//
// Sits between the sockets and raft::Node. Takes decoded time, frames and lane results;
// gives back frames to send and jobs to run. No socket, disk, thread or clock in here, so
// the simulator runs this code with several nodes in one thread (decision D1).
//
// What must hold
//  - Only a leader that has applied an entry of its own term serves clients (LDR-09);
//    everyone else answers with the leader's address, or with a time to ask again (D3).
//  - Every request accepted is answered once, or its channel is told that this node does
//    not lead any more; the client then sends it again elsewhere under the same id.
//  - A reply leaves only after its command was applied, hence committed and durable (D7).
//  - Everything that can pile up is bounded: accepted requests (count per session, bytes in
//    all), pending creations, one batch under construction, connections.
//  - After a storage error this node emits no vote, append acknowledgement or reply (S21).
//
// Threads: none; the caller serialises.
#pragma once

#include <memory>
#include <string>

#include "server/core/access.hpp"
#include "server/core/effects.hpp"
#include "server/core/options.hpp"
#include "server/monitor/facts.hpp"

namespace raftcs::server {

class ChangeReader;
struct ChangeFilter;
struct LocalNews;
struct LocalView;
struct NamedService;

class Node {
 public:
  Node(const Options& options, const storage::Identity& identity, raft::BootImage image,
       const NodeEnvironment& environment, Mono now);
  ~Node();

  // `key`: that the connection came with; none where nobody is asked for one.
  void client_frame(net::ConnId conn, const Bytes& frame, Mono now, const CurveKey& key = {});
  // Who may do what; null: everybody everything.
  void set_access(Access::List list);
  void keys_reloaded(const Status& result);  // not OK: a file was refused
  void client_gone(net::ConnId conn);  // a send to it failed
  void listening(const Status& status);  // not OK: why nobody else can connect
  void key_refused(const net::RefusedKey& refused, Mono now);  // a connection was turned away
  void peer_frame(const Bytes& frame, Mono now);
  void peer_connection_ended(NodeId peer, Mono now);
  void client_moves(net::ConnId conn, Mono now);  // a part of a long frame has come
  void log_done(const LogDone& done, Mono now);
  // For ApplyLane::run_in_loop(). The next call must be apply_done() with its result.
  void unpin_tables(ServiceNum service);
  void apply_done(ApplyDone&& done, Mono now);
  void read_beside(std::vector<QueryDone>&& done, Mono now);  // queries of services apart
  void service_done(ServiceNum service, ServiceDone&& done, Mono now);
  void checkpoint_done(CheckpointWritten&& done, Mono now);
  void table_done(TableDone&& done, Mono now);
  void snapshot_done(SnapshotDone&& done, Mono now);
  void admin(uint64_t token, const std::string& verb, const std::string& args_json, Mono now);
  // Of a clock that includes system suspend; else `now` serves. Take it after an iteration's frames
  // and local queries have arrived, because it decides whether a lease covers them.
  void read_clock(Mono reading);
  void begin_stop(Mono now);
  void tick(Mono now);

  // Queries on their callers' threads (local_node.cpp). Update the view after take_effects().
  void local_news(const LocalNews& news, Mono now);
  void update_view(LocalView* view) const;
  SessionNum session_of(const Uuid& id);  // 0: unknown

  // Changes of tables, for the embedding program (local_node.cpp). Report after updating the view.
  void watch_tables(std::shared_ptr<ChangeReader> reader, const ChangeFilter& filter);
  void unwatch_tables(const ChangeReader* reader);
  void report_changes();
  NamedService named_service(const std::string& name) const;

  NodeEffects take_effects(Mono now);
  Mono next_deadline() const;
  Info info() const;
  Facts facts(Mono now);
  raft::NodeStatus raft_status() const;
  bool serving() const;
  const raft::Node& raft() const;                                 // for tests and simulators
  void set_invariant_checks(bool full, uint32_t scan_every = 1);  // see raft::Node

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace raftcs::server
