// The warning about idempotency keys comes hours ahead, and its advice averts the stop.
#include "server/services/key_forecast.hpp"

#include <gtest/gtest.h>

#include "tables/rows/quota.hpp"

namespace raftcs::server::testing::TEST_FILE {

std::optional<KeyShortage> with_8_gib(uint64_t per_second, uint64_t after_s, uint64_t keep_s) {
  constexpr uint64_t kKeyBytes = 80;
  const rsm::KeyUsage usage{.service = ServiceNum(1),
                            .bytes = per_second * after_s * kKeyBytes,
                            .oldest_age_ms = after_s * 1000,
                            .bytes_per_second = per_second * kKeyBytes};
  const uint64_t bytes_max = tables::automatic_quota_bytes(uint64_t{8} << 30) / 2;
  return forecast_keys({.bytes_max = bytes_max, .services = {usage}}, keep_s * 1000, 90);
}

TEST(KeyForecasts, WarnOnlyIfTheRateDoesNotFitTheRetention) {
  constexpr uint64_t kHourS = 3600, kDayS = 24 * kHourS;
  EXPECT_FALSE(with_8_gib(100, kDayS, kDayS));
  EXPECT_FALSE(with_8_gib(300, 8 * kHourS, 8 * kHourS));
  const KeyShortage shortage = with_8_gib(300, 600, kDayS).value();
  EXPECT_EQ(shortage.within_hours, 9u);
  EXPECT_GT(shortage.safe_keep_s, 6 * kHourS);
  EXPECT_FALSE(with_8_gib(300, shortage.safe_keep_s, shortage.safe_keep_s));
}

}  // namespace raftcs::server::testing::TEST_FILE
