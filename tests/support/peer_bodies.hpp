// peer_bodies.hpp: decodes a peer frame for a test that looks for one type of body.
#pragma once

#include <utility>

#include "wire/peer_frame.hpp"

namespace raftcs::wire {

// Returns false if the frame is refused, which fills *error, or if it has another type of body.
template <class Body>
bool decode_peer_as(const Bytes& frame, const Limits& limits, PeerEnvelope* envelope, Body* body,
                    DecodeError* error) {
  std::optional<PeerFrame> decoded = decode_peer_frame(frame, limits, error);
  if (!decoded || !std::holds_alternative<Body>(decoded->body)) return false;
  *envelope = decoded->envelope;
  *body = std::get<Body>(std::move(decoded->body));
  return true;
}

}  // namespace raftcs::wire
