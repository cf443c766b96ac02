// The peer frame for plugin offers: its encoding, fields of later versions, and corruption.
#include <gtest/gtest.h>

#include "tests/unit/wire/peer_frames.hpp"
#include "wire/offers_codec.hpp"
#include "wire/peer_envelope.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

PeerOffers some_offers(size_t types = 2) {
  PeerOffers o{true, 0xfedcba9876543210u, {}};
  for (size_t i = 0; i < types; ++i)
    o.types.push_back({"org.test.t" + std::to_string(i), 2, 70'000, i % 2 == 1,
                       i % 2 == 0 ? "" : "1.1.0 (SQLite 3.40.1)",
                       i % 3 == 0 ? std::optional<uint32_t>(i) : std::nullopt});
  return o;
}

TEST(Offers, RoundTrip) {
  for (const PeerOffers& o : {some_offers(), PeerOffers{}, some_offers(kOffersMax)}) {
    PeerOffers read;
    ASSERT_TRUE(read_frame(encode_peer_offers(some_envelope(), o), &read));
    EXPECT_EQ(read, o);
  }
  PeerOffers read;
  EXPECT_FALSE(read_frame(encode_peer_offers(some_envelope(), some_offers(kOffersMax + 1)), &read));
}

TEST(Offers, LaterFieldsAreSkipped) {
  OutBuffer buffer;
  buffer.start(256, 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerOffersType, some_envelope());
  out.pack_array(4);
  out.pack_true();
  out.pack_uint64(7);
  out.pack_array(1);
  out.pack_array(7);
  pack_text(out, "t");
  out.pack_uint32(1);
  out.pack_uint32(2);
  out.pack_false();
  pack_text(out, "1.0");
  out.pack_uint32(9);
  pack_text(out, "later");
  pack_text(out, "later");
  end_envelope(buffer, at);
  PeerOffers read;
  ASSERT_TRUE(read_frame(buffer.take(0), &read));
  EXPECT_EQ(read, (PeerOffers{true, 7, {{"t", 1, 2, false, "1.0", 9}}}));
}

TEST(Offers, EveryDamagedBitAndEveryCutIsRefused) {
  expect_damage_is_refused<PeerOffers>(encode_peer_offers(some_envelope(), some_offers()));
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
