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
//
// The member that served the session last may be the only one that a firewall lets through, and a
// round of the others can outlast the session. So while any attempt gets no answer, that member is
// asked for the leader again and again. It wins only if it leads or relays, so it hides no others.
// A resumed session has no such member, and takes the first one that answers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "base/time.hpp"

namespace raftcs::client {

constexpr DurationNs kNextEndpointNs = 200 * kNsPerMs;
constexpr DurationNs kRedialNs = 500 * kNsPerMs;

struct Link;
struct Session;
class Links;
class Outputs;

class EndpointRace {
 public:
  EndpointRace() = default;
  explicit EndpointRace(std::string last_member) : last_member_(std::move(last_member)) {}

  void begin(const Session& s, const Link& tried, Mono now);  // for each attempt of a search
  // Requires: `tried` has no welcome yet. Returns the link to use instead, or null.
  const Link* step(const Session& s, const Link& tried, const Links& links, Outputs& out, Mono now);
  Mono due() const { return std::min(next_at_, redial_at_); }

  // Keeps only the last member. A session ends this way, so it must not allocate.
  void end() { *this = EndpointRace(std::move(last_member_)); }
  void answered_by(const std::string& member) {
    if (last_member_.empty()) last_member_ = member;
  }
  // Dials the last member, unless the current attempt goes there.
  void redial(const Session& s, const Links& links, Outputs& out, Mono now) const;
  // Returns a link that reaches the leader at or through the last member, or null.
  const Link* find_last_member(const Session& s, const Links& links) const;

 private:
  enum class State : uint8_t { idle, waiting, racing, decided };

  void dial_next(const Session& s, const Link& tried, Outputs& out, Mono now);

  State state_ = State::idle;
  size_t dialed_ = 0;
  Mono next_at_ = Mono::never();
  std::string last_member_;  // its address; empty: there is none yet
  Mono redial_at_ = Mono::never();
};

}  // namespace raftcs::client
