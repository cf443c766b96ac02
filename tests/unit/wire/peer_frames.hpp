// peer_frames.hpp: what the tests of frames between nodes share.
#pragma once

#include <gtest/gtest.h>

#include <vector>

#include "tests/support/peer_bodies.hpp"

namespace raftcs::wire {

// Returns an envelope with a value in every field.
inline PeerEnvelope some_envelope() {
  PeerEnvelope e;
  e.from = NodeId(1);
  e.to = NodeId(3);
  e.cluster.bytes[0] = 0xc1;
  e.incarnation.bytes[15] = 0x1c;
  return e;
}

template <class Message>
bool read_frame(const Bytes& frame, Message* out) {
  PeerEnvelope from;
  DecodeError error;
  return decode_peer_as(frame, {}, &from, out, &error) && from == some_envelope();
}

template <class Message>
void expect_damage_is_refused(const Bytes& good) {
  Message read;
  EXPECT_TRUE(read_frame(good, &read));
  for (size_t bit = 0; bit < good.size() * 8; ++bit) {
    std::vector<uint8_t> bytes(good.data(), good.data() + good.size());
    bytes[bit / 8] ^= static_cast<uint8_t>(1u << (bit % 8));
    EXPECT_FALSE(read_frame(Bytes::adopt(std::move(bytes)), &read)) << "bit " << bit;
  }
  for (size_t size = 0; size < good.size(); ++size)
    EXPECT_FALSE(read_frame(good.slice(0, size), &read));
}

}  // namespace raftcs::wire
