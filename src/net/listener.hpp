// listener.hpp: a listening socket: its addresses, and when it refuses connections.
//
// For a host name it listens on each of the name's local addresses. It advertises the name or, with
// a wildcard, one of this machine's addresses.
//
// When the process has no file descriptor left, libzmq tries to accept without a pause and keeps
// an I/O thread busy. So one descriptor is held in reserve, which lets libzmq accept the
// connection that waits, and new connections are refused at once while descriptors are few.
// Existing connections stay. (Unbinding would close all connections that were ever accepted.)
//
// Threads: one.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "net/context.hpp"
#include "net/credentials.hpp"
#include "net/poller.hpp"
#include "sys/process_id.hpp"

namespace raftcs::net {

// Whether only this machine would reach a Listener on `endpoint`. Blocks to resolve a name.
Result<bool> would_listen_on_loopback(const std::string& endpoint);

class Listener {
 public:
  // `spare` descriptors, at most an eighth of the process's limit, are left for other uses. Blocks
  // while a host name is resolved.
  Status open(Socket socket, const std::string& endpoint, int spare);
  ~Listener() { close(); }
  void close();  // returns when the port is free
  // Uses this key for new connections. Existing connections are closed and must reconnect.
  void renew_key(const KeyPair& own, Mono now);

  void* handle() const { return socket_.handle(); }
  const std::string& told() const { return told_; }  // the advertised endpoint, with the real port
  const std::string& remark() const { return remark_; }  // a note on told(); may be empty
  // Why new connections are refused.
  const Status& status() const { return rebind_status_.is_ok() ? status_ : rebind_status_; }

  // Never blocks. Returns true if it has bound again, which may consume the socket's edge-triggered
  // event (see Poller).
  bool turn(Mono now);
  int frames_fd() const { return socket_.event_fd(); }
  int events_fd() const { return socket_.monitor_fd(); }
  Mono due() const { return std::min(look_at_, rebind_at_); }

 private:
  Status bind(const std::string& host, const std::string& port);
  void choose_advertised(const std::string& host);
  void take(const Socket::Event& event, Mono now);
  void track(const Socket::Event& event);
  void release_ports();
  bool has_reserve();
  void look_for_room(Mono now);
  void unbind();
  void rebind_addresses(Mono now);

  Socket socket_;
  std::vector<std::string> bound_;  // as libzmq names them
  size_t bound_count_ = 0;          // of those, from the first; fewer only during a key change
  std::vector<int> listening_;      // libzmq's descriptors for those addresses
  const pid_t owner_ = sys::process_id();
  std::string told_, remark_;
  int spare_ = 0;
  Status status_;
  std::unique_ptr<Waker> reserve_;
  Mono look_at_ = Mono::never();    // next check for free descriptors; never: enough are free
  Mono rebind_at_ = Mono::never();  // next attempt to bind again; never: it is bound
  Mono report_rebind_at_;           // until then, libzmq may still have the address
  Status rebind_status_;
};

}  // namespace raftcs::net
