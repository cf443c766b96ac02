// peer_links.hpp: a node's send-only links to the other members.
//
// Each has one connection at a time, established by a Connector. After a disconnect or failure it
// retries after a short pause, indefinitely, whatever answered at the address before. (libzmq's own
// reconnection stops permanently after a protocol mismatch, and resolves names on its only thread.)
// Nothing is queued for an unreachable member.
//
// A stale DNS record may lead to another member, which discards our frames, and a send-only link
// cannot notice that. So the name of a connected peer is resolved again every few seconds. If it
// has lost the address in use, the link moves as soon as a new address accepts a connection.
//
// A proxy may keep a connection open and forward nothing. The peer's libzmq sends a ping every
// second, even while it receives a long frame. So a connection that brings no bytes is replaced.
//
// Threads: one.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "net/connector.hpp"
#include "net/context.hpp"
#include "net/poller.hpp"
#include "net/server_sockets.hpp"

namespace raftcs::net {

class PeerLinks {
 public:
  explicit PeerLinks(uint64_t frame_bytes_max);
  Status status() const { return connector_.status(); }  // if not OK, do not use this object

  // Connects, or reconnects if the address changed. An empty address disconnects.
  void set(NodeId peer, const std::string& address);
  // Applies to new connections. Existing ones are reopened if they use another key of this node, or
  // lead to a server whose key is no longer trusted.
  void set_credentials(CredentialsPtr credentials);
  bool send(NodeId peer, const Bytes& frame);  // false: not connected, or the pipe is full
  void clear();
  // Peers that were disconnected.
  std::vector<NodeId> take_ended() { return std::exchange(ended_, {}); }
  // Why a peer cannot be connected, if more is known than that it is silent. Otherwise empty.
  const std::string& trouble() const { return trouble_; }
  std::vector<UnconnectedPeer> unconnected() const;

  // Handles connection events and starts the attempts that are due. Never blocks.
  void turn(Mono now);
  void watch(Poller* poller) const;
  Mono due() const;  // when to call turn() even if no watched descriptor is readable

 private:
  struct Peer {
    NodeId id;
    std::string address;
    Socket socket;  // closed while the peer is not connected
    int events_fd = -1;
    DurationNs pause;  // before the next search
    std::string trouble;
    CurveKey server;  // the peer's public key
    Mono searching_since;
    std::string resolved{};          // the numeric endpoint of a connection to a name
    Mono silent_at = Mono::never();  // unless bytes have arrived meanwhile
    bool has_active_search() const { return socket.handle() == nullptr || !resolved.empty(); }
  };
  using Peers = std::map<uint32_t, Peer>;  // by search id

  Peers::iterator find(NodeId peer);
  void seek(uint32_t number, Peer& peer, Mono now);
  void watch_name(uint32_t number, const Peer& peer, Mono now);
  void handle_disconnects(Mono now);
  static bool is_silent(Peer& peer, Mono now);
  void take_news(Mono now);
  void find_trouble();

  void reconnect_peer(uint32_t number, Peer& peer, Mono now);

  Connector connector_;
  CredentialsPtr credentials_;
  Peers peers_;
  uint32_t last_number_ = 0;
  std::vector<NodeId> ended_;
  std::string trouble_;
};

}  // namespace raftcs::net
