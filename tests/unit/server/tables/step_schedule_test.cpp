// step_schedule_test.cpp: a service sleeps only after an iteration without events.
#include "server/tables/step_schedule.hpp"

#include <gtest/gtest.h>

namespace raftcs::server::TEST_FILE {

TEST(StepSchedule, AnIdleServiceSleepsUntilAnEventOrItsAlarm) {
  const ServiceNum idle(1), busy(2);
  StepSchedule schedule;
  const auto steps_idle_at = [&](DurationNs time) {
    schedule.begin_iteration(Mono() + time, [&](ServiceNum service) {
      return service == idle ? std::optional(Mono() + time + 10) : std::nullopt;
    });
    EXPECT_TRUE(schedule.awake().contains(busy));
    return schedule.awake().contains(idle);
  };
  schedule.wake(idle);
  schedule.wake(busy);
  EXPECT_TRUE(steps_idle_at(1));
  schedule.wake(idle);
  EXPECT_TRUE(steps_idle_at(2));
  EXPECT_FALSE(steps_idle_at(3));
  EXPECT_FALSE(steps_idle_at(12));
  EXPECT_TRUE(steps_idle_at(13));
  EXPECT_FALSE(steps_idle_at(14));
  schedule.wake(idle);
  EXPECT_EQ(schedule.next_alarm(), Mono::never());
  EXPECT_TRUE(steps_idle_at(15));
  EXPECT_FALSE(steps_idle_at(16));
  schedule.remove(idle);
  EXPECT_FALSE(steps_idle_at(99));
}

}  // namespace raftcs::server::TEST_FILE
