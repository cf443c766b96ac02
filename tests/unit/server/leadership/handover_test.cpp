// handover_test.cpp: the pauses between attempts to transfer leadership.
#include "server/leadership/handover.hpp"

#include <gtest/gtest.h>

#include "tests/unit/server/part_fixture.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

using enum HandoverReason;
using Seconds = std::vector<int64_t>;

// The target is no member, so every attempt fails.
class HandoverPauses : public testing::Test {
 protected:
  static constexpr NodeId kTarget{2};

  void attempt(HandoverReason reason) { handover_.transfer_to(kTarget, reason, part_.now); }
  // Makes each attempt as soon as it is due, and returns the pauses that follow.
  Seconds pauses(HandoverReason reason, size_t attempts) {
    Seconds all(attempts);
    for (int64_t& pause_s : all)
      for (attempt(reason); !is_due(reason); part_.now = part_.now + kNsPerSecond) ++pause_s;
    return all;
  }
  bool is_due(HandoverReason reason) const { return handover_.is_due(reason, part_.now); }
  void let_lead(NodeId leader, DurationNs time_ns) {
    part_.edit().view.leader = leader;
    handover_.leader_changed(part_.now);
    part_.now = part_.now + time_ns;
  }

  Part part_;
  StorageLatency latency_;
  Handover handover_{part_.node, latency_};
};

TEST_F(HandoverPauses, DoubleWithinTheBoundsOfTheirReason) {
  EXPECT_EQ(pauses(urgent, 3), (Seconds{1, 1, 1}));
  EXPECT_EQ(pauses(code, 7), (Seconds{1, 2, 4, 8, 16, 30, 30}));
  EXPECT_EQ(pauses(service_fault, 2), (Seconds{30, 30}));
  EXPECT_EQ(pauses(slow_disk, 6), (Seconds{30, 60, 120, 240, 300, 300}));
  EXPECT_EQ(pauses(priority, 8), (Seconds{5, 10, 20, 40, 80, 160, 300, 300}));
}

TEST_F(HandoverPauses, DelayNoOtherReason) {
  attempt(slow_disk);
  EXPECT_FALSE(is_due(slow_disk));
  EXPECT_TRUE(is_due(code));
  EXPECT_TRUE(is_due(urgent));
}

TEST_F(HandoverPauses, StartOverWhenTheLastOneIsLongOver) {
  EXPECT_EQ(pauses(priority, 2), (Seconds{5, 10}));
  part_.now = part_.now + 30 * kNsPerSecond;
  EXPECT_EQ(pauses(priority, 1), Seconds{5});
}

TEST_F(HandoverPauses, EndOnlyIfTheTargetHasLedForFiveSeconds) {
  attempt(slow_disk);
  let_lead(kTarget, 4 * kNsPerSecond);
  let_lead(NodeId(1), 0);
  EXPECT_FALSE(is_due(slow_disk));
  let_lead(kTarget, 5 * kNsPerSecond);
  let_lead(NodeId(1), 0);
  EXPECT_TRUE(is_due(slow_disk));
}

TEST_F(HandoverPauses, LetALeaderThatReturnsHandBackAtOnce) {
  for (const HandoverReason reason : {urgent, code, priority}) attempt(reason);
  handover_.lost_leadership();
  EXPECT_TRUE(is_due(urgent));
  EXPECT_TRUE(is_due(code));
  EXPECT_FALSE(is_due(priority));
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
