// Frames about the replicas of a decoupled service: round trips, limits and corruption.
#include <gtest/gtest.h>

#include "tests/unit/wire/peer_frames.hpp"
#include "wire/replica_codec.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

const ReplyDigest kLargest{Term(UINT64_MAX), Index(UINT64_MAX - 1), UINT32_MAX, UINT64_MAX - 2};

TEST(ReplicaFrames, ADissentRoundTripsAndRejectsCorruption) {
  for (const PeerDissent& sent :
       {PeerDissent{}, PeerDissent{ServiceNum(2), kLargest, {{}, kLargest}}}) {
    const Bytes frame = encode_peer_dissent(some_envelope(), sent);
    PeerDissent received;
    ASSERT_TRUE(read_frame(frame, &received));
    EXPECT_EQ(received, sent);
    expect_damage_is_refused<PeerDissent>(frame);
  }
}

TEST(ReplicaFrames, VerdictsAreBounded) {
  for (const size_t count : {kOverruledMax, kOverruledMax + 1}) {
    PeerDissent dissent{ServiceNum(2), {}, std::vector(count, kLargest)};
    const Bytes frame = encode_peer_dissent(some_envelope(), dissent);
    EXPECT_EQ(read_frame(frame, &dissent), count == kOverruledMax);
  }
}

TEST(ReplicaFrames, ASkipRoundTripsAndRejectsCorruption) {
  const PeerSkip sent{PeerSkip::Kind::restarted, UINT64_MAX, ServiceNum(2), Index(3)};
  const Bytes frame = encode_peer_skip(some_envelope(), sent);
  PeerSkip received;
  ASSERT_TRUE(read_frame(frame, &received));
  EXPECT_EQ(received, sent);
  expect_damage_is_refused<PeerSkip>(frame);
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
