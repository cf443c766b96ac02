// service_budgets_test.cpp: a slow service fills only its own admission budget.
#include "server/admission/service_budgets.hpp"

#include <gtest/gtest.h>

namespace raftcs::server::TEST_FILE {

TEST(ServiceBudgets, AFullOneRefusesOnlyLargeCallsOfItsService) {
  Admission admission({.inflight_bytes_max = 1 << 20});
  const ServiceNum slow(1), other(2);
  ASSERT_TRUE(admission.command(1, 0, 2 << 20, {}, slow).accepted());
  EXPECT_EQ(admission.command(2, 0, 500'000, {}, slow).verdict, Verdict::full);
  EXPECT_TRUE(admission.command(3, 0, 100, {}, slow).accepted());
  EXPECT_TRUE(admission.command(4, 0, 500'000, {}, other).accepted());
  EXPECT_TRUE(admission.command(5, 0, 500'000, {}).accepted());
  EXPECT_TRUE(admission.session(0, {}).accepted());
}

TEST(ServiceBudgets, ASessionsCommandsCountForTheServiceThatTheyWaitFor) {
  Admission admission({.inflight_bytes_max = 1 << 20});
  const ServiceNum first(1), second(2);
  ASSERT_TRUE(admission.command(1, 0, 2 << 20, {}, first).accepted());
  admission.move(1, first, second);
  EXPECT_FALSE(admission.command(2, 0, 500'000, {}, second).accepted());
  EXPECT_TRUE(admission.command(2, 0, 500'000, {}, first).accepted());
  admission.settle(first, 2, 500'000, {}, {});
  admission.move(1, second, {});
  EXPECT_EQ(admission.service_commands().used(), 0u);
}

}  // namespace raftcs::server::TEST_FILE
