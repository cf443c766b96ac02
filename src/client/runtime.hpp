// runtime.hpp: the one thread of this process on which all client sessions live.
//
// It owns the sockets (net::ClientLinks) and runs the engine's loop: drain the inbox of
// calls, feed the frames that came, let time pass, carry out the effects, hand the events
// over. Calls that need an answer at once (info, export, cancel) take the engine's lock
// instead of a turn; they drain the inbox first, so that all calls of a thread keep their order.
//
// The runtime starts with the first holder and ends with the last; a process can start
// it again as often as it likes. After fork the child gets a new one; the parent's is never
// touched there.
//
// What must hold
//  - Events are delivered by one thread at a time, in the engine's order, and outside of the
//    locks that calls take.
//  - A sleeping thread is woken once, however many calls arrive meanwhile.
//  - Each call runs once and each event is delivered once, also when memory runs out in between:
//    an operation that there is no memory for ends with NO_MEMORY.
//
// Threads: all functions [any]; deliver is called on the runtime's thread (rcs-client) or inside
// wait(), with signals blocked, and must not block.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "client/engine.hpp"

namespace raftcs::client {

// Whoever a session's events are for.
class Receiver {
 public:
  virtual ~Receiver() = default;
};

struct Delivery {
  std::shared_ptr<Receiver> receiver;
  Event event;
};

// The program has the event of this command (Engine::taken).
struct Taken {
  SessionHandle session = 0;
  uint32_t life = 0;
  uint64_t request = 0;
};

// A push, and the life of the session that numbered it.
struct PushPosition {
  uint32_t life = 0;
  PushId id;
};

// The events of a turn, in order. Takes out, from the front, what it delivers; what there is no
// memory for stays for the next time. Throws nothing.
using Deliver = void (*)(std::vector<Delivery>& deliveries);

class Runtime {
 public:
  // The process's runtime, started if there is none. `deliver` must be the same for all.
  static Result<std::shared_ptr<Runtime>> acquire(Deliver deliver);
  virtual ~Runtime() = default;

  // This thread has taken events, or has found none left. The queries that it starts in between
  // wake the runtime's thread once (send_batching.hpp).
  static void callbacks_begin();
  static void callbacks_end();

  // The receiver is held until its `closed` event has been delivered.
  virtual SessionHandle add(const SessionOptions& options, std::shared_ptr<Receiver> receiver) = 0;

  // Queued; the engine sees them in order. Without memory to queue them ack and close run at once.
  virtual void open(SessionHandle session) = 0;
  virtual void call(Engine::Call call) = 0;
  virtual void ack(SessionHandle session, uint32_t life, PushId up_to) = 0;
  // Wakes nobody: only an export or the next command has use for it.
  virtual void taken(const Taken* replies, size_t count) = 0;
  virtual void close(SessionHandle session, bool keep) = 0;

  // A blocking call is call_blocking() and then wait(). While it is the only one in the process,
  // its thread runs the loop until `is_done`, which saves two wake-ups. `sleep` does the rest.
  virtual void call_blocking(Engine::Call call) = 0;
  // In the place of wait(), if the caller will wait elsewhere from `until` on.
  virtual void attend(const std::atomic<bool>& is_done, Mono until) = 0;
  virtual void wait(const std::atomic<bool>& is_done, const std::function<void()>& sleep) = 0;

  // Answered at once.
  virtual Status resume(SessionHandle session, const Bytes& token) = 0;
  virtual bool cancel(SessionHandle session, uint64_t op_id) = 0;
  virtual SessionInfo info(SessionHandle session) = 0;
  virtual Result<Bytes> export_session(SessionHandle session, PushPosition taken) = 0;
  // Forgets a closed session; nothing else may be called with it any more.
  virtual void forget(SessionHandle session) = 0;
};

}  // namespace raftcs::client
