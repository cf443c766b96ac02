// Contacts between nodes: their bytes, what later versions may add, and damage.
#include <gtest/gtest.h>

#include "tests/unit/wire/hex.hpp"
#include "tests/unit/wire/peer_frames.hpp"
#include "wire/codec.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

PeerContact contact() { return {"tcp://h:1", ContactReason::not_member, Index(300), "gone"}; }

// The bytes are a contract: a change of them is a change of the protocol.
TEST(Contact, Bytes) {
  EXPECT_EQ(to_hex(encode_peer_contact(some_envelope(), contact())),
            "99ce524353500102"
            "c410c1000000000000000000000000000000"
            "0103"
            "c4100000000000000000000000000000001c"
            "ce"
            "3ec91b8f"
            "94a97463703a2f2f683a31"
            "01cd012ca4676f6e65");
}

TEST(Contact, BytesOfOneAboutADisk) {
  PeerContact c = contact();
  c.reason = ContactReason::knows_disk;
  c.about = NodeId(5);
  c.disk.bytes[0] = 0xd1;
  const std::string hex = to_hex(encode_peer_contact(some_envelope(), c));
  EXPECT_EQ(hex.substr(hex.find("96a9")),
            "96a97463703a2f2f683a31"
            "07cd012ca4676f6e65"
            "05c410d1000000000000000000000000000000");
}

TEST(Contact, RoundTripForEveryReason) {
  for (ContactReason reason :
       {ContactReason::hello, ContactReason::not_member, ContactReason::other_disk,
        ContactReason::other_cluster, ContactReason::heal, ContactReason::admitted,
        ContactReason::little_space, ContactReason::asks_disk, ContactReason::knows_disk,
        ContactReason::moved, ContactReason::time_of_day,
        ContactReason::second_choice, ContactReason::save_lags, ContactReason::code,
        ContactReason::ready, ContactReason::handover}) {
    PeerContact c = contact(), read;
    c.reason = reason;
    if (reason == ContactReason::asks_disk || reason == ContactReason::knows_disk) {
      c.about = NodeId(9);
      c.disk.bytes[15] = 7;
    }
    ASSERT_TRUE(read_frame(encode_peer_contact(some_envelope(), c), &read));
    EXPECT_EQ(read, c);
  }
}

TEST(Contact, EveryDamagedBitAndEveryCutIsRefused) {
  expect_damage_is_refused<PeerContact>(encode_peer_contact(some_envelope(), contact()));
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
