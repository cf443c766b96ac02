// session_use.hpp: how much a program depends on its session, and so whether a new one would do.
//
// Threads: the engine's writes it. Any may read it, also in the child of a fork.
#pragma once

#include <atomic>
#include <cstdint>

namespace raftcs::client {

class SessionUse {
 public:
  enum class Level : uint8_t {
    none,
    commands,  // of which none has been answered by a service that follows sessions
    relied_on  // by such a service, a push or a token
  };

  Level level() const { return level_.load(std::memory_order_relaxed); }
  // It never falls, because a program uses its next session in the same way.
  void raise_to(Level to) {
    if (to > level()) level_.store(to, std::memory_order_relaxed);
  }

 private:
  std::atomic<Level> level_{Level::none};
};

}  // namespace raftcs::client
