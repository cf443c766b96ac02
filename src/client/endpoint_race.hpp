// endpoint_race.hpp: dials further endpoints while the one that is being tried stays silent.
//
// A host that is gone costs a whole connect timeout. So after kNextEndpointNs without a byte from
// the server, the next endpoint is dialed too, and so on. The first to send its welcome wins.
//
//   idle --begin--> waiting --silence--> racing --another server answers--> decided
//
// A server that responds slowly starts no race, and neither does a known leader. So a failover does
// not multiply the handshakes. Only the first attempt of a search races, because a slow
// server may be the only way to the leader.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/time.hpp"

namespace raftcs::client {

constexpr DurationNs kNextEndpointNs = 200 * kNsPerMs;

struct Link;
struct Session;
class Links;
class Outputs;

class EndpointRace {
 public:
  void begin(const Session& s, const Link& tried, Mono now);  // for each attempt of a search
  // Requires: `tried` has no welcome yet. Returns the link to use instead, or null.
  const Link* step(const Session& s, const Link& tried, const Links& links, Outputs& out, Mono now);
  Mono due() const { return next_at_; }

 private:
  enum class State : uint8_t { idle, waiting, racing, decided };

  void dial_next(const Session& s, const Link& tried, Outputs& out, Mono now);

  State state_ = State::idle;
  size_t dialed_ = 0;
  Mono next_at_ = Mono::never();
};

}  // namespace raftcs::client
