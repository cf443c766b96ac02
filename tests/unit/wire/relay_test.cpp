// The peer frame for relayed traffic: its encoding, fields of later versions, and corruption.
#include <gtest/gtest.h>

#include "tests/unit/wire/peer_frames.hpp"
#include "wire/peer_envelope.hpp"
#include "wire/relay_codec.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

PeerRelay some_relay(size_t parts = 2) {
  PeerRelay r{true, 0xfedcba9876543210u, false, 70'000, 3, {}};
  for (size_t i = 0; i < parts; ++i)
    r.parts.push_back({i, static_cast<RelayWhat>(i % 4), Bytes::copy(std::string(i % 300, 'x'))});
  return r;
}

TEST(Relay, RoundTrip) {
  for (const PeerRelay& r : {some_relay(), PeerRelay{}, some_relay(kRelayPartsMax)}) {
    PeerRelay read;
    ASSERT_TRUE(read_frame(encode_peer_relay(some_envelope(), r), &read));
    EXPECT_EQ(read, r);
  }
  PeerRelay read;
  EXPECT_FALSE(
      read_frame(encode_peer_relay(some_envelope(), some_relay(kRelayPartsMax + 1)), &read));
}

TEST(Relay, LaterFieldsAreSkipped) {
  OutBuffer buffer;
  buffer.start(256, 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerRelayType, some_envelope());
  out.pack_array(7);
  out.pack_false();
  out.pack_uint64(7);
  out.pack_false();
  out.pack_uint64(1);
  out.pack_uint64(0);
  out.pack_array(1);
  out.pack_array(4);
  out.pack_uint64(5);
  out.pack_uint8(2);
  pack_blob(out, "ab", 2);
  pack_text(out, "later");
  pack_text(out, "later");
  end_envelope(buffer, at);
  PeerRelay read;
  ASSERT_TRUE(read_frame(buffer.take(0), &read));
  EXPECT_EQ(read, (PeerRelay{false, 7, false, 1, 0, {{5, RelayWhat::end, Bytes::copy("ab")}}}));
}

TEST(Relay, EveryDamagedBitAndEveryCutIsRefused) {
  expect_damage_is_refused<PeerRelay>(encode_peer_relay(some_envelope(), some_relay(4)));
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
