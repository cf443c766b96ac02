// client_links.hpp: the sockets of a client process: one DEALER per link.
//
// A link is one connection attempt to one endpoint; closing it and opening another is how
// a client gets a fresh connection epoch. Stable socket types only (decision D2). The
// transport is lossy by contract (TR-01): a frame may vanish with its link, never silently
// twice. A lost connection is reported as down (socket monitor) and the link is then dead:
// libzmq's own reconnection is off, because the engine decides where to go next.
//
// A host may be a name: then all of its addresses are tried (connector.hpp), and what is sent
// meanwhile waits.
//
// Threads: one at a time; wake() may be called from any.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/connect_cause.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "net/credentials.hpp"

namespace raftcs::net {

class Context;  // one ZeroMQ context of the process (context.hpp)
class Poller;

struct LinkInput {
  uint32_t link = 0;
  bool down = false;
  Bytes frame;          // unless it is down, or
  std::string trouble;  // why the link has not come about, yet or at all; may be empty
  bool is_refused = false;  // the trouble is a refusal (connector.hpp)
  ConnectCause cause = ConnectCause::no_answer;  // of the trouble
  bool has_frame() const { return !down && trouble.empty(); }
};

class ClientLinks {
 public:
  static Result<std::unique_ptr<ClientLinks>> create(uint64_t frame_bytes_max);
  virtual ~ClientLinks() = default;

  virtual Status open(uint32_t link, const std::string& endpoint,
                      const CredentialsPtr& credentials = nullptr) = 0;
  // A link that was reported down keeps its sockets until it is closed.
  virtual void close(uint32_t link) = 0;
  // Appends that all links are down, and they are.
  virtual void abandon(std::vector<LinkInput>* out) = 0;
  // Never blocks. False: the pipe is full or the link is gone; the caller treats the link as down.
  virtual bool send(uint32_t link, const Bytes& frame) = 0;
  // Appends what has arrived. Never waits. With `news`, it asks only the links that were used
  // since, and those whose descriptors it has found: each question is two system calls.
  virtual void collect(std::vector<LinkInput>* out, const Poller* news = nullptr) = 0;
  // Nothing has arrived or been sent since that collect cannot have seen: one may sleep.
  virtual bool drained() const = 0;
  // Sets the descriptors to sleep on; requires drained(). Whoever slept collects again, and may
  // find that another thread has done so. The first descriptor is that of wake().
  virtual void watch(Poller* poller) = 0;
  // When to collect at the latest, though no descriptor is readable.
  virtual Mono due() const = 0;
  // Appends the links on which a long frame is under way: since the last whole one, and since it
  // was asked before, much has moved, or the rest has left. A server that is stuck does not look
  // like that: its machine takes all at once, or nothing.
  virtual void find_moving(std::vector<uint32_t>* out) = 0;
  // Appends the links that have a TCP connection but no frame yet. Each has the time of the
  // server's last bytes, or Mono() if it has sent none.
  virtual void find_handshakes(std::vector<std::pair<uint32_t, Mono>>* out) = 0;
  virtual void wake() = 0;
};

}  // namespace raftcs::net
