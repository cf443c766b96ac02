// Commands with the same values compare as equal, whichever language has encoded them.
#include "wire/comparable.hpp"

#include <gtest/gtest.h>

#include "bindings/cpp/raftcs_msgpack.hpp"

namespace raftcs::wire::TEST_FILE {
namespace {

using namespace std::string_literals;

std::string said(const std::string& command) {
  return comparable(Bytes::borrow(command.data(), command.size())).value_or("itself");
}

// Idempotency keys are stored with a hash of these bytes, so they never change.
TEST(Comparable, MatchesTheBytesOfReleasedClients) {
  const auto expect = [](const std::string& command, const std::string& released) {
    EXPECT_EQ(said(command), released);
    EXPECT_EQ(said(released), released);
  };
  expect(raftcs::pack("incr", "visits", 1), "\x93\xa4incr\xc6\0\0\0\6visits\1"s);
  expect(raftcs::pack("incr", "visits", -1),
         "\x93\xa4incr\xc6\0\0\0\6visits\xd3"s + std::string(8, '\xff'));
  const std::string value(300, 'b');
  expect(raftcs::pack("put", "k", value, true, int64_t{1} << 40),
         "\x95\xa3put\xc6\0\0\0\1k\xc6\0\0\1\x2c"s + value + "\xc3\xd3\0\0\1\0\0\0\0\0"s);
  expect(raftcs::pack("set", "key", std::nullopt, ""),
         "\x94\xa3set\xc6\0\0\0\3key\xc0\xc6\0\0\0\0"s);
  std::string keys = "\x92\xa4keys\xdd\0\0\0\x14"s;
  for (int i = 0; i < 20; ++i) keys += "\xc6\0\0\0\3key"s;
  expect(raftcs::pack("keys", std::vector<std::string>(20, "key")), keys);
}

// Keys are stored with a hash of these bytes too.
TEST(Comparable, SortsMapsOnRequest) {
  const auto sorted = [](const std::string& command) {
    EXPECT_TRUE(has_map(Bytes::copy(command)));
    return comparable_with_sorted_maps(Bytes::copy(command)).value_or("itself");
  };
  const std::string form = "\x92\xa1x\x91\xdf\0\0\0\2\1\3\2\4"s;
  EXPECT_EQ(sorted("\x92\xa1x\x91\x82\1\3\2\4"), form);
  EXPECT_EQ(sorted("\x92\xa1x\x91\x83\2\5\xcc\1\3\2\4"), form);
  EXPECT_EQ(sorted("\x92\xa1x\x82\1"), "itself");
  EXPECT_EQ(said("\x92\xa1x\x82\2\4\1\3"), "\x92\xa1x\x82\2\4\1\3");
  EXPECT_FALSE(has_map(Bytes::copy("\x92\xa1x\xa1\x80")));
  EXPECT_FALSE(has_map(Bytes()));
}

TEST(Comparable, IgnoresHowALanguageEncodesAValue) {
  const std::string incr = "\x93\xa4incr\xc6\0\0\0\1n\xd3\0\0\0\0\0\0\0\xc8"s;
  EXPECT_EQ(said("\x93\xa4incr\xa1n\xcc\xc8"s), incr);
  EXPECT_EQ(said("\x93\xc4\x04incr\xc4\x01n\xd1\x00\xc8"s), incr);
  EXPECT_EQ(said("\xdc\x00\x03\xd9\x04incr\xc5\x00\x01n\xcf\x00\x00\x00\x00\x00\x00\x00\xc8"s),
            incr);
  EXPECT_EQ(said("\x93\xa4incr\xa1n\xff"s), said(raftcs::pack("incr", "n", -1)));
  EXPECT_EQ(said("\x93\xa4incr\xa1n\xd0\x05"s), said(raftcs::pack("incr", "n", 5)));
}

TEST(Comparable, KeepsDifferentValuesDistinct) {
  const std::string highest = "\x91\xcf\xff\xff\xff\xff\xff\xff\xff\xff"s;
  EXPECT_EQ(said(highest), highest);
  EXPECT_NE(said("\x91\xff"s), highest);
  const std::string others = "\x94\xc0\xc2\x81\x01\x02\xcb\x40\x00\x00\x00\x00\x00\x00\x00"s;
  EXPECT_EQ(said(others), others);
}

TEST(Comparable, LeavesAnythingButAValidArrayUnchanged) {
  for (const std::string& command : {""s, "5"s, "\xa3tea"s, "\x92\x01"s, "\x91\x01\x02"s,
                                     "\x91\xcf\x01"s, std::string(100, '\x91')})
    EXPECT_EQ(said(command), "itself");
}

}  // namespace
}  // namespace raftcs::wire::TEST_FILE
