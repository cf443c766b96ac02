// Checks between nodes: their bytes, what later versions may add, and damage.
#include <gtest/gtest.h>

#include "tests/unit/wire/peer_frames.hpp"
#include "wire/check_codec.hpp"
#include "wire/peer_envelope.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

PeerCheck verdict() {
  PeerCheck c;
  c.kind = CheckKind::verdict;
  c.replica = {Index(300), 0xfedcba9876543210u, Index(8), 7, 0};
  c.decided = false;
  c.wrong = {NodeId(2), NodeId(70'000)};
  return c;
}

TEST(Check, RoundTripForEveryKind) {
  for (CheckKind kind : {CheckKind::ask, CheckKind::answer, CheckKind::verdict}) {
    PeerCheck c = verdict(), read;
    c.kind = kind;
    ASSERT_TRUE(read_frame(encode_peer_check(some_envelope(), c), &read));
    EXPECT_EQ(read, c);
  }
}

TEST(Check, HasDigestsOfServicesApartUpToALimit) {  // kServiceDigestsMax
  PeerCheck c = verdict(), read;
  c.service = ServiceNum(3);
  c.replica.aparts.assign(kServiceDigestsMax, {ServiceNum(3), Index(70'000), 5, UINT64_MAX});
  ASSERT_TRUE(read_frame(encode_peer_check(some_envelope(), c), &read));
  EXPECT_EQ(read, c);
  c.replica.aparts.emplace_back();
  EXPECT_FALSE(read_frame(encode_peer_check(some_envelope(), c), &read));
}

// The fields as version 6d39920 reads and writes them: seven, and what comes behind is skipped.
PeerCheck as_first_release(const Bytes& frame) {
  PeerCheck c;
  MsgpackIn in(frame);
  PeerFrameIn read;
  DecodeError error;
  EXPECT_TRUE(begin_peer_frame(in, frame, {}, &read, &error)) << error.text;
  const uint32_t fields = in.read_array("check");
  EXPECT_GE(fields, 7u);
  c.kind = static_cast<CheckKind>(in.read_uint("kind", UINT8_MAX));
  c.replica.index = Index(in.read_uint("index", UINT64_MAX));
  c.replica.hash = in.read_uint("hash", UINT64_MAX);
  c.replica.digest_index = Index(in.read_uint("digest_index", UINT64_MAX));
  c.replica.digest = in.read_uint("digest", UINT64_MAX);
  c.decided = in.read_bool("decided");
  for (uint32_t n = in.read_array("wrong"); n > 0; --n)
    c.wrong.push_back(NodeId(in.read_uint("node", UINT64_MAX)));
  for (uint32_t i = 7; i < fields && !in.failed(); ++i) in.skip("check");
  EXPECT_TRUE(end_peer_frame(in, frame, read)) << in.error_text();
  return c;
}

TEST(Check, ADigestOfANewKindIsNoneForTheFirstRelease) {
  PeerCheck c = verdict();
  EXPECT_EQ(as_first_release(encode_peer_check(some_envelope(), c)), c);
  c.replica.digest_kind = 9;
  PeerEnvelope from;
  PeerCheck read;
  DecodeError error;
  const Bytes frame = encode_peer_check(some_envelope(), c);
  ASSERT_TRUE(decode_peer_as(frame, {}, &from, &read, &error)) << error.text;
  EXPECT_EQ(read, c);
  c.replica = {c.replica.index, c.replica.hash, Index(), 0, 0};
  EXPECT_EQ(as_first_release(frame), c);
}

// A frame of that release: of digest kind 0.
TEST(Check, AFrameOfTheFirstReleaseIsRead) {
  const PeerCheck c = verdict();
  OutBuffer buffer;
  buffer.start(256, 0);
  Packer out(buffer);
  const EnvelopeAt at = pack_envelope(out, buffer, kPeerCheckType, some_envelope());
  out.pack_array(7);
  out.pack_uint8(3);
  for (uint64_t v :
       {c.replica.index.value, c.replica.hash, c.replica.digest_index.value, c.replica.digest})
    out.pack_uint64(v);
  out.pack_false();
  out.pack_array(2);
  for (NodeId id : c.wrong) out.pack_uint64(id.value);
  end_envelope(buffer, at);
  PeerEnvelope from;
  PeerCheck read;
  DecodeError error;
  ASSERT_TRUE(decode_peer_as(buffer.take(0), {}, &from, &read, &error)) << error.text;
  EXPECT_EQ(read, c);
}

TEST(Check, EveryDamagedBitAndEveryCutIsRefused) {
  expect_damage_is_refused<PeerCheck>(encode_peer_check(some_envelope(), verdict()));
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
