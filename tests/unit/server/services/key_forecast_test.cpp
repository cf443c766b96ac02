// The warning about idempotency keys comes hours ahead, and its advice averts the stop.
#include "server/services/key_forecast.hpp"

#include <gtest/gtest.h>

#include "support/node_harness.hpp"
#include "tables/rows/quota.hpp"
#include "wire/command_name.hpp"

namespace raftcs::server::TEST_FILE {

std::optional<KeyShortage> with_8_gib(uint64_t per_second, uint64_t after_s, uint64_t keep_s) {
  constexpr uint64_t kKeyBytes = 80;
  const rsm::KeyUsage usage{.service = ServiceNum(1),
                            .bytes = per_second * after_s * kKeyBytes,
                            .oldest_age_ms = after_s * 1000,
                            .bytes_per_second = per_second * kKeyBytes,
                            .lasting_bytes_per_second = per_second * kKeyBytes};
  const uint64_t bytes_max =
      tables::automatic_quota_bytes(uint64_t{8} << 30, rsm::QuotaShare::fifth) / 2;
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

// One node without table services, with 32 MiB for keys.
class KeyWarning : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_EQ(cluster_.wait_for_leader(), 1u);
    ASSERT_TRUE(cluster_.admin(1, "table_quota_set", R"({"mode":"fixed","bytes":67108864})")
                    .status.is_ok());
  }

  // Each key has a session that soon expires, so that no keep-alives are logged afterwards.
  void add_keys(int count, DurationNs pause_ns) {
    for (int i = 0; i < count; ++i) {
      test::TestClient client(cluster_, 1);
      ASSERT_TRUE(client.create(1, ++keys_));
      const Bytes payload = sim::encode({.op = {.what = keys_}, .load = {.reply = 70'000}});
      const std::string service = wire::join_name("ledger", 0, std::to_string(keys_));
      client.send(wire::Request{1, RequestId(1), RequestId(1), service, payload});
      cluster_.run(pause_ns);
      ASSERT_EQ(cluster_.node(1).facts(cluster_.now()).names.count, keys_);
    }
  }

  Status health() { return cluster_.node(1).info().health; }

  static constexpr DurationNs kMinuteNs = 60 * kNsPerSecond;
  test::NodeHarness cluster_;
  uint64_t keys_ = 0;
};

TEST_F(KeyWarning, ABurstRaisesNone) {
  add_keys(20, kNsPerSecond);
  for (int i = 0; i < 4; ++i) {
    EXPECT_TRUE(health().is_ok()) << health().text();
    add_keys(1, 4 * kMinuteNs);
  }
}

TEST_F(KeyWarning, EndsByItselfAfterALastingLoad) {
  add_keys(15, kMinuteNs);
  EXPECT_NE(health().text().find(" h at the present rate"), std::string::npos) << health().text();
  cluster_.run(4 * kMinuteNs);
  EXPECT_TRUE(health().is_ok()) << health().text();
}

TEST_F(KeyWarning, EndsWithTheRetentionThatItAdvises) {
  add_keys(15, kMinuteNs);
  EXPECT_TRUE(health().text().ends_with("raftcs service keys ledger --keep 5h")) << health().text();
  ASSERT_TRUE(cluster_.admin(1, "service_keys_set", R"({"name":"ledger","keep_ms":18000000})")
                  .status.is_ok());
  add_keys(1, kNsPerSecond);
  EXPECT_TRUE(health().is_ok()) << health().text();
}

}  // namespace raftcs::server::TEST_FILE
