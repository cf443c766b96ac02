// Reading a store whose memory was overwritten.
#include "table_store/verify.hpp"

#include <gtest/gtest.h>

#include <map>

#include "base/prng.hpp"

namespace raftcs::store::TEST_FILE {
namespace {

using Rows = std::map<std::string, std::string>;

TEST(Verify, ReturnsTheTrueRowsOrReportsCorruption) {
  const auto store = Store::create().value();
  Rows rows;
  for (size_t n = 0; n < 60; ++n)
    rows[std::to_string(n) + std::string(n % 3 * 300, 'k')].assign(n == 7 ? 20'000 : n, 'v');
  for (const auto& [key, value] : rows) ASSERT_TRUE(store->put(key, value).is_ok());
  const auto version = store->pin();
  Prng random(1);
  int detected = 0;
  for (int round = 0; round < 3000; ++round) {
    const Offset frame = kFrameBytes * (1 + random.below(store->memory_bytes() / kFrameBytes));
    uint8_t& byte = *version->memory->at(frame + random.below(round % 2 == 0 ? 64 : kFrameBytes));
    const auto flipped = static_cast<uint8_t>(1 + random.below(255));
    byte ^= flipped;
    Rows read;
    const Verdict verdict = read_verified(*version, [&](const Row& row) {
      read.emplace(row.key, row.value);
      return true;
    });
    ASSERT_TRUE(verdict == Verdict::corrupt || read == rows) << round;
    if (verdict == Verdict::corrupt) ++detected;
    byte ^= flipped;
  }
  EXPECT_GT(detected, 1500);
  EXPECT_EQ(read_verified(*version, [](const Row&) { return true; }), Verdict::intact);
  EXPECT_EQ(read_verified(*version, [](const Row&) { return false; }), Verdict::stopped);
}

// A method may have copied the corrupt row elsewhere.
TEST(Verify, ReplacingACorruptRowDoesNotHideIt) {
  const auto store = Store::create().value();
  ASSERT_TRUE(store->put("k", "value").is_ok());
  *const_cast<char*>(store->tree().get("k").value_or("").data()) = 'V';
  ASSERT_TRUE(store->put("k", "other").is_ok());
  EXPECT_EQ(read_verified(*store->pin(), [](const Row&) { return true; }), Verdict::corrupt);
}

}  // namespace
}  // namespace raftcs::store::TEST_FILE
