// server_sockets.hpp: the sockets of a node.
//
// Clients come in on one ROUTER; each connection has an identity that the ROUTER makes (a
// connection that brings its own is dropped and counted: identities that clients choose can
// collide and be taken over, catalogue TR-02). Peers come in on a second ROUTER and are sent
// to over one DEALER each (peer_links.hpp), so that each direction of a pair is a connection of its
// own and a peer that restarts meets a fresh one. Nothing is queued for one that is away (TR-03).
// Sending never blocks; what cannot be sent is told to the caller.
//
// Threads: one at a time; wake() may be called from any.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/strong_id.hpp"
#include "base/time.hpp"
#include "net/authenticator.hpp"
#include "net/credentials.hpp"
#include "net/listener.hpp"
#include "net/local_link.hpp"
#include "net/unread_bytes.hpp"

namespace raftcs::net {

using ConnId = uint64_t;  // a client connection; not reused soon. Those of sockets have 32 bits

struct ServerInput {
  bool from_peer = false;
  ConnId conn = 0;  // clients
  Bytes frame;
  CurveKey key;  // that its connection came with
};

struct UnconnectedPeer {
  NodeId id;
  Mono since;
  std::string why;  // empty: silence
};

// Who listens with keys, and whom it lets in.
struct ServerKeys {
  KeyPair own;
  std::set<CurveKey> clients, peers;
};

class ServerSockets {
 public:
  struct Options {
    std::string client_listen;
    std::string peer_listen;
    uint64_t frame_bytes_max = 64 << 20;
    std::optional<ServerKeys> keys;  // none: whoever comes is let in
    CredentialsPtr to_peers;
  };
  static Result<std::unique_ptr<ServerSockets>> bind(const Options& options);
  virtual ~ServerSockets() = default;

  virtual const Listener& clients() const = 0;
  virtual const Listener& peers() const = 0;
  // Not OK: why one of them takes no further connections; it goes on by itself.
  const Status& listening() const {
    return peers().status().is_ok() ? clients().status() : peers().status();
  }
  std::string client_address() const { return clients().told(); }
  std::string peer_address() const { return peers().told(); }

  // In the place of those before. Requires: it was bound with keys, if there are some here.
  virtual void set_keys(const std::optional<ServerKeys>& keys, const CredentialsPtr& to_peers) = 0;

  // Connects (anew when the address changed); an empty address disconnects.
  virtual void set_peer(NodeId peer, const std::string& address) = 0;
  virtual bool send_peer(NodeId peer, const Bytes& frame) = 0;  // false: away or its pipe is full
  // Connections to them that have ended since the last call.
  virtual std::vector<NodeId> take_ended_peers() = 0;
  // Why a peer cannot be connected, where that is more than silence; it is tried again.
  virtual const std::string& peer_trouble() const = 0;
  virtual std::vector<UnconnectedPeer> unconnected_peers() const = 0;
  // Clients that have sent a part of a long frame since the last call, and no whole one.
  virtual std::vector<ConnId> take_moving_clients() = 0;
  virtual UnreadBytes& unread() = 0;  // by clients
  virtual bool send_client(ConnId conn, const Bytes& frame) = 0;  // false: gone or not reading
  // Appends what has arrived, waiting until `deadline` at most when there is nothing. While it
  // waits it lets go of `lock`, and whoever takes that may use the sockets, but for poll().
  virtual void poll(Mono deadline, std::vector<ServerInput>* out,
                    std::unique_lock<std::mutex>* lock = nullptr) = 0;
  // As poll(), but clients' frames stay in their socket.
  virtual void poll_peers(Mono deadline, std::vector<ServerInput>* out) = 0;
  // After such a use. False: the poll() that waits must be woken, or it would miss a frame, a
  // connection or `deadline`.
  virtual bool may_sleep_on(Mono deadline) = 0;
  // Frames of clients in this process do not end a poll(), and only take_local() returns them.
  virtual LocalListener& local() = 0;
  virtual void take_local(std::vector<ServerInput>* out) = 0;
  // poll() also ends when this descriptor is readable.
  virtual void watch(int fd) = 0;
  virtual bool may_watched_be_readable() const = 0;  // after a poll()
  virtual void wake() = 0;
  virtual void close() = 0;  // frees the addresses; only wake() may be called afterwards
  virtual uint64_t foreign_frames() const = 0;  // dropped: own identity, several parts
  virtual uint64_t revoked_frames() const = 0;  // dropped: of members whose key has gone
  virtual std::vector<RefusedKey> take_refused_keys() = 0;  // connections, since the last call
};

}  // namespace raftcs::net
