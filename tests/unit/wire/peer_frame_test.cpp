// peer_frame_test.cpp: one decoder tells the types of peer frames apart.
#include <gtest/gtest.h>

#include "tests/unit/wire/peer_frames.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

template <class Body>
bool is_decoded_as(const Bytes& frame) {
  Body body;
  return read_frame(frame, &body);
}

TEST(PeerFrames, EachTypeIsDecodedAsItsOwnBody) {
  const PeerEnvelope e = some_envelope();
  EXPECT_TRUE(is_decoded_as<RaftMessages>(encode_peer_frame(e, {})));
  EXPECT_TRUE(is_decoded_as<PeerContact>(encode_peer_contact(e, {})));
  EXPECT_TRUE(is_decoded_as<PeerCheck>(encode_peer_check(e, {})));
  EXPECT_TRUE(is_decoded_as<PeerOffers>(encode_peer_offers(e, {})));
  EXPECT_TRUE(is_decoded_as<PeerFiles>(encode_peer_files(e, {})));
  EXPECT_TRUE(is_decoded_as<PeerRead>(encode_peer_read(e, {})));
  EXPECT_TRUE(is_decoded_as<PeerRelay>(encode_peer_relay(e, {})));
  EXPECT_TRUE(is_decoded_as<PeerDissent>(encode_peer_dissent(e, {})));
  EXPECT_TRUE(is_decoded_as<PeerSkip>(encode_peer_skip(e, {})));
}

TEST(PeerFrames, AnUnknownTypeIsRefusedWithItsNumber) {
  constexpr size_t kTypeAt = 7;  // after the array's head, the magic and the version
  std::string frame = encode_peer_frame(some_envelope(), {}).str();
  frame.at(kTypeAt) = 100;
  DecodeError error;
  EXPECT_FALSE(decode_peer_frame(Bytes::copy(frame), {}, &error));
  EXPECT_EQ(error.kind, DecodeError::Kind::unknown_type);
  EXPECT_EQ(error.type, 100u);
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
