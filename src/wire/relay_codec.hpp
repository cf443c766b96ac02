// relay_codec.hpp: frames by which a member relays client traffic to and from the leader.
//
// A frame of its own, of type kPeerRelayType: the envelope of all peer frames (codec.hpp), then
// [answers, line, over, number, taken, [[connection, what, data], ...]]. A node that does not know
// this frame drops it.
#pragma once

#include <vector>

#include "wire/codec.hpp"

namespace raftcs::wire {

constexpr uint32_t kPeerRelayType = 7;
constexpr size_t kRelayPartsMax = 4096;  // in a frame

enum class RelayWhat : uint8_t {
  opens = 0,  // the connection begins; data: the key that it came with, as text, may be empty
  part = 1,   // of a frame, and more of it follows; may be empty: something moves
  end = 2,    // of a frame
  over = 3,   // the connection has ended
};
struct RelayPart {
  uint64_t connection = 0;
  RelayWhat what = RelayWhat::end;
  Bytes data;
  bool operator==(const RelayPart&) const = default;
};
struct PeerRelay {
  bool answers = false;  // from the leader's side
  uint64_t line = 0;     // chosen by the member that has the clients
  bool over = false;     // the line has ended, with all its connections
  uint64_t number = 0;   // of this frame among those with parts, from 1; 0: it has none
  uint64_t taken = 0;    // the last such frame that the sender has
  std::vector<RelayPart> parts;
  bool operator==(const PeerRelay&) const = default;
};
Bytes encode_peer_relay(const PeerEnvelope& envelope, const PeerRelay& relay);
bool decode_peer_relay(const Bytes& frame, const Limits& limits, PeerEnvelope* envelope,
                       PeerRelay* relay, DecodeError* error);

}  // namespace raftcs::wire
