// packing_test.cpp: pins the bytes that released tools wrote, because clusters store their digests.
#include "tools/common/packing.hpp"

#include <gtest/gtest.h>

#include "tools/common/text.hpp"

namespace tools::TEST_FILE {
namespace {

template <class Put, class... Value>
std::string hex(Put put, const Value&... value) {
  std::string out = "x";  // writers append
  put(out, value...);
  EXPECT_EQ(out[0], 'x');
  return to_hex(out.substr(1));
}

TEST(Packing, IntegersAreSigned) {
  const std::pair<int64_t, const char*> cases[] = {{0, "00"},
                                                   {127, "7f"},
                                                   {-1, "d0ff"},
                                                   {-128, "d080"},
                                                   {128, "d10080"},
                                                   {-129, "d1ff7f"},
                                                   {32767, "d17fff"},
                                                   {-32768, "d18000"},
                                                   {32768, "d200008000"},
                                                   {-32769, "d2ffff7fff"},
                                                   {INT32_MAX, "d27fffffff"},
                                                   {INT32_MIN, "d280000000"},
                                                   {2147483648, "d30000000080000000"},
                                                   {-2147483649, "d3ffffffff7fffffff"},
                                                   {INT64_MIN, "d38000000000000000"}};
  for (const auto& [number, bytes] : cases) EXPECT_EQ(hex(put_integer, number), bytes);
}

TEST(Packing, WholeRealsStayReals) {
  EXPECT_EQ(hex(put_real, 1.0), "cb3ff0000000000000");
  EXPECT_EQ(hex(put_real, -0.0), "cb8000000000000000");
  EXPECT_EQ(hex(put_real, 0.1), "cb3fb999999999999a");
}

TEST(Packing, LengthsNeverHave16Bits) {
  const std::tuple<size_t, const char*, const char*> cases[] = {
      {0, "a0", "c400"},
      {31, "bf", "c41f"},
      {32, "d920", "c420"},
      {255, "d9ff", "c4ff"},
      {256, "db00000100", "c600000100"},
      {65536, "db00010000", "c600010000"}};
  for (const auto& [size, text_head, blob_head] : cases) {
    const std::string bytes(size, 'a');
    EXPECT_EQ(hex(put_text, bytes), text_head + to_hex(bytes));
    EXPECT_EQ(hex(put_blob, bytes), blob_head + to_hex(bytes));
  }
  EXPECT_EQ(hex(put_array, 15), "9f");
  EXPECT_EQ(hex(put_array, 16), "dd00000010");
  EXPECT_EQ(hex(put_map, 1), "df00000001");
}

TEST(Packing, UnpackedSkipsEitherArrayHead) {
  for (const size_t count : {0, 1, 15, 16}) {
    std::string array;
    put_array(array, count);
    for (size_t i = 0; i < count; ++i) put_nil(array);
    size_t found = 0;
    for (Unpacked item(array); item.next(); ++found) EXPECT_EQ(to_hex(item.value()), "c0");
    EXPECT_EQ(found, count);
  }
}

}  // namespace
}  // namespace tools::TEST_FILE
