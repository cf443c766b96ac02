// Digests and checkpoints of a large state take a small share of the time.
#include "server/core/digest_schedule.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "server/decoupled/checkpoint_set.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

constexpr DurationNs kHourNs = 3'600 * kNsPerSecond;

struct CostlyState {
  DurationNs cost_ns = 0;
  LogTime now{};
  mutable Mono clock{};
  LogTime time() const { return now; }
  std::optional<rsm::Digest> digest() const {
    clock = clock + cost_ns;
    return rsm::Digest{};
  }
};

// The times of the marks that get a digest within ten hours.
std::set<int64_t> digests_taken(DurationNs cost_ns, DurationNs mark_every_ns) {
  CostlyState state{cost_ns};
  server::DigestSchedule schedule;
  schedule.set_clock([&] { return state.clock; });
  std::set<int64_t> taken;
  for (; state.now.ns < 10 * kHourNs; state.now.ns += mark_every_ns)
    if (schedule.at_mark(state)) taken.insert(state.now.ns);
  return taken;
}

TEST(DigestSchedule, TakesAtMostTwoPercentOfTheTime) {  // kWindowPerCost
  for (const DurationNs cost_ms : {30, 1'300, 2'000, 12'000}) {
    const DurationNs spent_ns =
        std::ssize(digests_taken(cost_ms * kNsPerMs, 400 * kNsPerMs)) * cost_ms * kNsPerMs;
    EXPECT_LE(spent_ns, 10 * kHourNs / 50) << cost_ms;
    EXPECT_GE(spent_ns, 10 * kHourNs / 200) << cost_ms;
  }
}

TEST(DigestSchedule, FasterMembersTakeAllDigestsOfTheSlowest) {
  const std::set<int64_t> slowest = digests_taken(2'300 * kNsPerMs, 370 * kNsPerMs);
  for (const DurationNs cost_ms : {0, 1, 700, 1'900, 2'200})
    EXPECT_TRUE(std::ranges::includes(digests_taken(cost_ms * kNsPerMs, 370 * kNsPerMs), slowest));
}

TEST(DigestSchedule, OmitsNoMarkOfASmallState) {
  EXPECT_EQ(digests_taken(kNsPerMs, kNsPerSecond).size(), 36'000u);
}

TEST(CheckpointPause, CountsTheEncodingAndNotOnlyTheCopy) {  // kWorkPerSave
  const server::Options options;
  server::CheckpointSet checkpoints(options, {});
  const Mono captured_at = Mono() + kHourNs;
  (void)checkpoints.begin({}, captured_at);
  checkpoints.captured(2 * kNsPerSecond, captured_at);
  checkpoints.written({Index(1), {}}, kNsPerMs);
  (void)checkpoints.commit();
  checkpoints.add_work(2 * options.snapshot_work_ns);
  EXPECT_EQ(checkpoints.due_at({}, false), Mono::never());
  for (uint64_t i = 0; i < options.snapshot_entries; ++i) checkpoints.add_entry(10);
  EXPECT_EQ(checkpoints.due_at({}, false), captured_at + 20 * kNsPerSecond);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
