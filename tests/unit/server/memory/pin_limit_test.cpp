// pin_limit_test.cpp: when health names slow readers, and when the oldest one ends.
#include "server/memory/pin_limit.hpp"

#include <gtest/gtest.h>

namespace raftcs::server::TEST_FILE {
namespace {

// The reserve is 100 MiB.
PinLimit::Verdict review(PinLimit& limit, uint64_t free_mib, uint64_t kept_mib) {
  return limit.review({.free_bytes = free_mib << 20, .limit_bytes = 2000 << 20}, kept_mib << 20);
}

TEST(PinLimit, WarnsHalfWayAndEndsAReaderOnlyInTheReserve) {
  PinLimit limit;
  for (uint64_t kept_mib = 0; kept_mib <= 1401; ++kept_mib) {
    const PinLimit::Verdict verdict = review(limit, 1500 - kept_mib, kept_mib);
    ASSERT_EQ(verdict.warns, kept_mib > 700) << kept_mib;
    ASSERT_EQ(verdict.ends_oldest, kept_mib == 1401) << kept_mib;
  }
  EXPECT_TRUE(review(limit, 1000, 500).warns);
  EXPECT_FALSE(review(limit, 1100, 400).warns);
}

TEST(PinLimit, EndsTheNextReaderOnlyIfTheFreeMemoryFallsFurther) {
  PinLimit limit;
  EXPECT_TRUE(review(limit, 99, 1200).ends_oldest);
  for (const uint64_t free_mib : {99u, 95u, 90u, 99u})
    EXPECT_FALSE(review(limit, free_mib, 900).ends_oldest);
  EXPECT_TRUE(review(limit, 85, 900).ends_oldest);
  EXPECT_FALSE(review(limit, 400, 600).ends_oldest);
  EXPECT_TRUE(review(limit, 99, 900).ends_oldest);
}

TEST(PinLimit, EndsEveryReaderWithoutDelayWhenLittleOfTheReserveIsLeft) {
  PinLimit limit;
  for (const uint64_t kept_mib : {900u, 600u, 300u})
    EXPECT_TRUE(review(limit, 30, kept_mib).ends_oldest);
  EXPECT_FALSE(review(limit, 0, 0).ends_oldest);
}

TEST(PinLimit, SparesReadersThatKeepLittleOfAFullMemory) {
  PinLimit limit;
  EXPECT_FALSE(review(limit, 60, 0).warns);
  EXPECT_FALSE(review(limit, 50, 10).ends_oldest);
  EXPECT_TRUE(review(limit, 29, 31).ends_oldest);
}

TEST(PinLimit, ReviewsMoreOftenNearTheReserve) {
  PinLimit limit;
  EXPECT_EQ(review(limit, 50'000, 0).review_in_ns, kNsPerSecond);
  EXPECT_EQ(review(limit, 500, 0).review_in_ns, 200 * kNsPerMs);
  EXPECT_EQ(review(limit, 0, 0).review_in_ns, 10 * kNsPerMs);
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
