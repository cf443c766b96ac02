// The peer frame for state files: its encoding, and the detection of corruption.
#include <gtest/gtest.h>

#include "tests/unit/wire/peer_frames.hpp"
#include "wire/files_codec.hpp"
#include "wire/peer_envelope.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

PeerFiles some_files() {
  PeerFiles f;
  f.answers = true;
  f.round = UINT64_MAX;
  f.service = ServiceNum(7);
  f.what = FilesPart::pages;
  f.index = Index(70'000);
  f.offset = 1 << 20;
  f.status = RAFTCS_ERR_BUSY;
  f.data = Bytes::copy("pages");
  f.bytes_max = 1 << 16;
  return f;
}

TEST(PeerFiles, RoundTrip) {
  const PeerFiles sent = some_files();
  PeerFiles read;
  ASSERT_TRUE(read_frame(encode_peer_files(some_envelope(), sent), &read));
  EXPECT_EQ(read.answers, sent.answers);
  EXPECT_EQ(read.round, sent.round);
  EXPECT_EQ(read.service, sent.service);
  EXPECT_EQ(read.what, sent.what);
  EXPECT_EQ(read.index, sent.index);
  EXPECT_EQ(read.offset, sent.offset);
  EXPECT_EQ(read.status, sent.status);
  EXPECT_EQ(read.bytes_max, sent.bytes_max);
  EXPECT_EQ(read.data.str(), sent.data.str());
}

TEST(PeerFiles, EveryDamagedBitAndEveryCutIsRefused) {
  expect_damage_is_refused<PeerFiles>(encode_peer_files(some_envelope(), some_files()));
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
