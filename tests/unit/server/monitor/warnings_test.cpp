// When the health warnings about failing calls and low memory begin and end.
#include <gtest/gtest.h>

#include "server/memory/memory_advice.hpp"
#include "server/metering/failing_calls.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

class FailingMethod : public ::testing::Test {
 protected:
  void fail(uint64_t count) { calls_.failed(method_, count, now_); }
  bool warns_after(int64_t seconds) {
    now_ = now_ + seconds * kNsPerSecond;
    return !calls_.review([this](const auto&) { return service_; }, now_).is_ok();
  }

  FailingCalls calls_;
  const FailingCalls::Method method_{.service = ServiceNum(1), .name = "pay"};
  std::optional<FailingCalls::Service> service_{{.name = "shop", .code = "1"}};
  Mono now_;
};

TEST_F(FailingMethod, RaisesNoWarningWhileSomeCallsWork) {
  for (int round = 0; round < 3; ++round) {
    fail(19);
    EXPECT_FALSE(warns_after(60));
    calls_.replied(method_);
    fail(1'000);
    EXPECT_FALSE(warns_after(1));
    calls_.replied(method_);
  }
}

TEST_F(FailingMethod, IsClearedOnlyByItsOwnReply) {
  fail(20);
  calls_.replied({.service = ServiceNum(1), .name = "list"});
  EXPECT_TRUE(warns_after(2));
  calls_.replied(method_);
  EXPECT_NE(calls_.next(), Mono::never());
  EXPECT_FALSE(warns_after(0));
  EXPECT_EQ(calls_.next(), Mono::never());
}

TEST_F(FailingMethod, IsClearedByNewCodeBySilenceAndByADrop) {
  fail(20);
  EXPECT_TRUE(warns_after(2));
  service_ = {.name = "shop", .code = "2"};
  EXPECT_FALSE(warns_after(0));
  fail(20);
  EXPECT_TRUE(warns_after(299));
  EXPECT_FALSE(warns_after(1));
  fail(20);
  service_.reset();
  EXPECT_FALSE(warns_after(2));
}

TEST(LowMemory, WarnsWithHysteresis) {
  const auto warns = [](uint64_t percent, bool had_warning) {
    return !low_memory_warning({.used_bytes = percent, .limit_bytes = 100}, had_warning).is_ok();
  };
  EXPECT_FALSE(warns(89, false));
  EXPECT_TRUE(warns(91, false));
  EXPECT_TRUE(warns(86, true));
  EXPECT_FALSE(warns(84, true));
}

TEST(LowMemory, BlamesLeakingWorkersInsteadOfTheData) {
  sys::MemoryUsage usage{.used_bytes = 950, .limit_bytes = 1000, .counts_children = true};
  EXPECT_TRUE(are_workers_to_blame(usage, 900, 50));
  EXPECT_FALSE(are_workers_to_blame(usage, 300, 650));
  EXPECT_FALSE(are_workers_to_blame(usage, 40, 20));  // other programs fill the machine
  const std::string advice = low_memory_warning(usage, false, "shop").text();
  EXPECT_NE(advice.find("workers of service 'shop'"), std::string::npos);
  EXPECT_EQ(advice.find("delete data"), std::string::npos);
  usage.counts_children = false;
  EXPECT_FALSE(are_workers_to_blame(usage, 900, 50));
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
