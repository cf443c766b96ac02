// standby.hpp: lets a caller take the sockets from the sleeping client thread without waking it.
//
// The thread sleeps on an epoll set instead of on the sockets. A caller empties that set, polls the
// sockets itself and refills the set afterwards. A thread that wakes up always takes the sockets
// back, so sessions stay alive while a caller is stuck, for example in a signal handler.
//
// Threads: the holder of the lock for event-loop iterations.
#pragma once

#include <vector>

#include "net/poller.hpp"
#include "sys/descriptors.hpp"

namespace raftcs::client {

// In each `watched` below, the first descriptor wakes the thread and the others are sockets.
class Standby {
 public:
  Standby();

  // [client thread] Fills `sleeper`. False: the thread must sleep on `watched` and keep the lock.
  bool begin(const net::Poller& watched, Mono until, net::Poller* sleeper);
  void end();

  // [a caller] False: the thread is not standing by.
  bool take_over();
  // Each iteration ends with one of these. False: the thread must be woken.
  bool watch(const net::Poller& watched, net::Poller* sleeper) const;
  bool give_back(const net::Poller& watched, Mono deadline);

 private:
  enum class Watcher { thread, epoll_set, caller };

  bool fill(const net::Poller& watched);
  void empty();

  const sys::Descriptor epoll_;
  net::Waker caller_;
  Watcher watcher_ = Watcher::thread;
  std::vector<int> in_set_;
  Mono until_;  // when the thread wakes up by itself
};

}  // namespace raftcs::client
