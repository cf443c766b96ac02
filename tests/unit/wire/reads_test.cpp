// The peer frame for read-index requests: its encoding, fields of later versions, and corruption.
#include <gtest/gtest.h>

#include "tests/unit/wire/peer_frames.hpp"
#include "wire/peer_envelope.hpp"
#include "wire/reads_codec.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

TEST(Reads, RoundTrip) {
  for (const PeerRead& r :
       {PeerRead{}, PeerRead{false, 1, {}, true}, PeerRead{true, UINT64_MAX, Index(UINT64_MAX)}}) {
    PeerRead read;
    ASSERT_TRUE(read_frame(encode_peer_read(some_envelope(), r), &read));
    EXPECT_EQ(read, r);
  }
}

TEST(Reads, LaterFieldsAreSkipped) {
  OutBuffer buffer;
  buffer.start(256, 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerReadsType, some_envelope());
  out.pack_array(6);
  out.pack_true();
  out.pack_uint64(7);
  out.pack_uint64(8);
  out.pack_false();
  out.pack_true();
  pack_text(out, "later");
  end_envelope(buffer, at);
  PeerRead read;
  ASSERT_TRUE(read_frame(buffer.take(0), &read));
  EXPECT_EQ(read, (PeerRead{true, 7, Index(8), false, true}));
}

TEST(Reads, EveryDamagedBitAndEveryCutIsRefused) {
  expect_damage_is_refused<PeerRead>(encode_peer_read(some_envelope(), {true, 9, Index(12)}));
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
