// Reader and Writer agree, and a Reader never leaves its slice.
#include "base/byte_io.hpp"

#include <gtest/gtest.h>

#include "base/crc32c.hpp"

namespace raftcs::TEST_FILE {

TEST(ByteIo, RoundTrip) {
  ByteWriter w;
  w.u8(7);
  w.u32(0xdeadbeef);
  w.varint(0);
  w.varint(300);
  w.varint(UINT64_MAX);
  w.text("hello");
  ByteReader r(w.take_bytes());
  EXPECT_EQ(r.u8(), 7);
  EXPECT_EQ(r.u32(), 0xdeadbeefu);
  EXPECT_EQ(r.varint(), 0u);
  EXPECT_EQ(r.varint(), 300u);
  EXPECT_EQ(r.varint(), UINT64_MAX);
  EXPECT_EQ(r.text(), "hello");
  EXPECT_TRUE(r.at_end());
}

TEST(ByteIo, ShortInputFailsAndStaysFailed) {
  ByteWriter w;
  w.varint(1000);  // promises a blob that is not there
  ByteReader r(w.take_bytes());
  EXPECT_TRUE(r.blob().empty());
  EXPECT_TRUE(r.failed());
  EXPECT_EQ(r.u8(), 0);
  EXPECT_TRUE(r.failed());
}

TEST(ByteIo, OverlongVarintIsRefused) {
  std::vector<uint8_t> bytes(10, 0xff);
  bytes.push_back(0x7f);
  ByteReader r(Bytes::adopt(std::move(bytes)));
  r.varint();
  EXPECT_TRUE(r.failed());
}

TEST(Crc32c, KnownVectors) {  // RFC 3720 B.4
  std::vector<uint8_t> zeros(32, 0), ones(32, 0xff);
  EXPECT_EQ(crc32c(0, zeros.data(), 32), 0x8A9136AAu);
  EXPECT_EQ(crc32c(0, ones.data(), 32), 0x62A8AB43u);
  EXPECT_EQ(crc32c(0, "123456789", 9), 0xE3069283u);
  EXPECT_EQ(crc32c(crc32c(0, "1234", 4), "56789", 5), 0xE3069283u);
}

// Long inputs are summed in stripes, single bytes never.
TEST(Crc32c, IsTheSameByteByByte) {  // kStripeBytes
  std::vector<uint8_t> bytes(2500);
  for (size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<uint8_t>(i * i / 7 + i);
  uint32_t so_far = 77;
  for (size_t size = 1; size < bytes.size(); ++size) {
    so_far = crc32c(so_far, &bytes[size], 1);
    ASSERT_EQ(crc32c(77, &bytes[1], size), so_far) << size;
  }
}

TEST(ShortVarint, IsAsAnyOtherUpToNineBytes) {  // kShortVarintBytesMax
  for (unsigned bits = 0; bits < 64; ++bits) {
    for (const uint64_t number : {(uint64_t{1} << bits) - 1, uint64_t{1} << bits}) {
      ByteWriter out;
      out.varint(number);
      const size_t size = out.size();
      out.u64(UINT64_MAX);
      const uint8_t* at = out.data();
      uint64_t read = 0;
      ASSERT_EQ(read_short_varint(&at, &read), size <= 9) << number;
      if (size > 9) continue;
      EXPECT_EQ(read, number);
      EXPECT_EQ(at, out.data() + size);
    }
  }
}

}  // namespace raftcs::TEST_FILE
