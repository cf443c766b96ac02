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
  opens = 0,  // a new connection; `data` is the client's key as a string, or empty
  part = 1,   // part of a frame, with more to follow; if empty, it only signals progress
  end = 2,    // the last part of a frame
  over = 3,   // the connection has closed
};
struct RelayPart {
  uint64_t connection = 0;
  RelayWhat what = RelayWhat::end;
  Bytes data;
  bool operator==(const RelayPart&) const = default;
};
struct PeerRelay {
  bool answers = false;  // true if the leader sent this frame
  uint64_t line = 0;     // the relay link's id, chosen by the relaying member
  bool over = false;     // the link has closed, with all its connections
  uint64_t number = 0;   // sequence number among frames with parts, from 1; 0: no parts
  uint64_t taken = 0;    // the last sequence number that the sender has received
  std::vector<RelayPart> parts;
  bool operator==(const PeerRelay&) const = default;
};
Bytes encode_peer_relay(const PeerEnvelope& envelope, const PeerRelay& relay);

}  // namespace raftcs::wire
