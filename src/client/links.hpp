// links.hpp: the connections the sessions of an engine share, one per server.
//
// A link is one connection attempt and what follows from it; it is never reopened. The
// first frame on it is hello, nothing else leaves before the welcome. Hello names no
// cluster: sessions of several may share the link, and each compares the welcome itself.
//
// Channels. A channel belongs to one session until the server has said that it is free
// (session_rejected, session_closed). Then it rests: each request that is still on its way to a
// channel that is not bound is answered by one more session_closed, and a session that had the
// channel by then would take it for its own. When an answer is no longer awaited the channel is
// abandoned rather than reused, because the server may yet bind it and push on it.
//
// Liveness (KAL-05, W-C5). `expected` counts answers due. While some are, silence_ns without
// a frame means the link is down; after half of it a topology_request asks whether the
// server is alive at all, so a slow command does not look like a dead server (CMD-21).
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "base/time.hpp"
#include "client/directory.hpp"
#include "client/engine.hpp"
#include "client/route.hpp"
#include "wire/codec.hpp"

namespace raftcs::client {

constexpr DurationNs kLinkGraceNs = 5 * kNsPerSecond;    // how long an unused link is kept
constexpr DurationNs kChannelRestNs = 10 * kNsPerSecond;  // before another session may have it
constexpr DurationNs kLinkSilenceNs = 2 * kNsPerSecond;  // least silence that means "down"
// Replacing a connection that waits for a starved server would only add to its load.
constexpr DurationNs kHandshakeSilenceNs = 10 * kNsPerSecond;

// The weight of RFC 6298; the first sample counts whole.
inline void smooth(int64_t* average_us, int64_t sample_us) {
  *average_us = *average_us < 0 ? sample_us : *average_us + (sample_us - *average_us) / 8;
}

// The state that the engine's parts keep on each link. Only the named part can change it.

// There and back, of a frame that a server answers at once.
class RoundTrip {
 public:
  Mono due() const { return next_at; }

 private:
  friend class NearestReads;
  int64_t us = -1;                // smoothed; -1: not known
  Mono asked = Mono::never();     // for the one under way
  Mono next_at = Mono::never();   // never: nobody wants to know
  bool is_open() const { return asked != Mono::never(); }
};

// The member is avoided until it answers this query: the service may hang there.
class OverdueQuery {
 public:
  bool is_avoided(Mono now) const { return now < avoided_until; }

 private:
  friend class Queries;
  uint64_t correlation = 0;
  Mono avoided_until;
};

class LinkAdmins {
  friend class Admins;
  std::vector<uint64_t> correlations;  // of admin calls that use the link; may be stale
};

// When a relayed link next tries a direct connection to the leader.
class DirectProbe {
 public:
  Mono due() const { return at; }

 private:
  friend class Detours;
  Mono at = Mono::never();
  DurationNs pause_ns = 0;
  size_t turn = 0;
};

struct Link {
  static constexpr SessionHandle kFree = UINT32_MAX;
  static constexpr SessionHandle kAbandoned = UINT32_MAX - 1;

  LinkId id = 0;
  std::string endpoint;
  bool for_leader = false;  // through the member there, if that passes things on
  net::CredentialsPtr credentials;
  bool is_accepted = false;  // by the server's kernel; the server may not have seen it yet
  bool ready = false;  // welcomed
  bool usable = true;  // false: the welcome has no version in common
  bool is_dead_end = false;  // for the leader, and the member there passes nothing on
  bool is_past = false;      // who is at its end leads no more: of no use to a relay
  wire::Welcome welcome;
  Cluster* cluster = nullptr;
  wire::FrameBuilder frames;
  bool dirty = false;                   // frames to take
  std::vector<SessionHandle> channels;  // [channel - 1]
  struct Free {
    wire::Channel channel;
    Mono since;
  };
  std::deque<Free> free_channels;       // oldest first
  LinkAdmins admins;
  uint32_t users = 0;
  uint32_t expected = 0;
  bool probed = false;
  RoundTrip trip;
  OverdueQuery overdue;
  bool is_own_way = false;  // an address of a session; else one that only a call names
  Mono heard;       // last frame, or when `expected` left 0
  Mono handshake_at;  // its last progress, or the welcome; Mono(): the server has sent nothing
  Mono idle_since;  // when users became 0
  Mono armed = Mono::never();
  DurationNs silence_ns = kLinkSilenceNs;
  DirectProbe direct;

  Way way() const { return {endpoint, for_leader}; }
  bool is_in_handshake() const { return !ready && handshake_at != Mono(); }
  DurationNs patience_ns() const;  // the silence after which it is down
  Mono unused_until() const;       // when it is closed, if it has no users
  bool leads_nowhere() const { return for_leader && is_past; }
  bool is_relayed() const { return static_cast<bool>(welcome.relayed_by); }
  bool too_large(const Bytes& payload) const {
    return welcome.payload_bytes_max != 0 && payload.size() > welcome.payload_bytes_max;
  }
  std::string too_large_text(const Bytes& payload) const;
  void answered() {
    RCS_CHECK(expected > 0);
    --expected;
  }

  SessionHandle session_of(wire::Channel channel) const {
    return channel == 0 || channel > channels.size() ? kFree : channels[channel - 1];
  }
  wire::Channel allocate(SessionHandle session, Mono now);
  // The server has let go of it. `since` zero: it was never told of it, and it need not rest.
  void release(wire::Channel channel, Mono since);
  void abandon(wire::Channel channel) { channels[channel - 1] = kAbandoned; }
  Mono due() const;
};

class Links {
 public:
  Link* find(LinkId id);
  Link* find(const Way& way, const net::CredentialsPtr& credentials);
  Link* add(const Way& way, const net::CredentialsPtr& credentials);
  std::unique_ptr<Link> remove(LinkId id);
  void clear() { links_.clear(); }
  const std::vector<std::unique_ptr<Link>>& all() const { return links_; }

 private:
  std::vector<std::unique_ptr<Link>> links_;  // by id, ascending; as many as servers
  LinkId last_ = 0;
};

}  // namespace raftcs::client
