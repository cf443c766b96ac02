// group_commit_test.cpp: which commands share an entry, and when the leader does not wait.
#include "server/sessions/group_commit.hpp"

#include <gtest/gtest.h>

namespace raftcs::server::TEST_FILE {
namespace {

constexpr DurationNs kRound = kNsPerMs;

struct Entries {
  // Proposes an entry and commits it one round later, when `waiting` further commands have arrived.
  void round(uint64_t commands, uint64_t waiting) {
    gathering.proposed({commands}, now);
    now = now + kRound;
    gathering.committed(waiting, now);
  }
  bool goes(uint64_t waiting) const { return gathering.due({waiting}, now) <= now; }
  // Returns how long the batch waits if no further client returns.
  DurationNs wait(uint64_t waiting) const { return gathering.due({waiting}, now) - now; }

  Bounds bounds;
  GroupCommit gathering{bounds};
  Mono now{kNsPerSecond};
};

TEST(GroupCommit, TheFirstCommandIsProposedAtOnce) {
  Entries entries;
  EXPECT_TRUE(entries.goes(1));
  entries.round(1, 0);
  EXPECT_TRUE(entries.goes(1));
}

TEST(GroupCommit, ALoneCommandDoesNotWaitForAnotherLoneCommand) {
  Entries entries;
  entries.round(1, 0);
  entries.gathering.proposed({1}, entries.now);
  EXPECT_TRUE(entries.goes(1));
  EXPECT_FALSE(entries.goes(2));
}

TEST(GroupCommit, TwoAlternatingGroupsOfClientsMergeIntoOne) {
  Entries entries;
  entries.round(32, 32);
  EXPECT_FALSE(entries.goes(32));
  EXPECT_FALSE(entries.goes(47));
  EXPECT_TRUE(entries.goes(48));  // most of them have arrived
  entries.round(64, 0);
  EXPECT_FALSE(entries.goes(1));
  EXPECT_TRUE(entries.goes(64));
}

TEST(GroupCommit, TheNextEntryWaitsForTheLastUnlessThatTakesLong) {
  Entries entries;
  entries.round(10, 0);
  entries.gathering.proposed({10}, entries.now);
  EXPECT_EQ(entries.wait(5), 2 * kRound);
  entries.now = entries.now + 2 * kRound;
  EXPECT_TRUE(entries.goes(5));
}

TEST(GroupCommit, WaitingPausesAfterClientsFailToReturn) {
  Entries entries;
  entries.bounds.gather_pause = 3;
  entries.round(20, 5);
  EXPECT_EQ(entries.wait(5), 2 * kRound);
  entries.now = entries.now + 2 * kRound;
  EXPECT_TRUE(entries.goes(5));
  for (int n = 0; n < 3; ++n) {
    entries.round(5, 2);
    EXPECT_TRUE(entries.goes(2)) << n;
  }
  entries.round(5, 2);
  EXPECT_FALSE(entries.goes(2));
}

TEST(GroupCommit, TheWaitIsCappedAfterASlowRound) {
  Entries entries;
  entries.gathering.proposed({10}, entries.now);
  entries.now = entries.now + kNsPerSecond;
  entries.gathering.committed(5, entries.now);
  EXPECT_EQ(entries.wait(5), entries.bounds.gather_ns);
}

TEST(GroupCommit, LargeBatchesAreProposedAtOnce) {
  Entries entries;
  entries.round(entries.bounds.gather_max, 1);
  EXPECT_TRUE(entries.goes(1));
  entries.gathering.proposed({entries.bounds.gather_max}, entries.now);
  EXPECT_TRUE(entries.goes(1));
}

// Each command takes two entries, and its client gets the reply with the second one.
TEST(GroupCommit, DecoupledRepliesAreProposedAtOnceAndTheirClientsAreBatched) {
  Entries entries;
  const Waiting answers{64, true};
  for (int n = 0; n < 3; ++n) {
    entries.round(64, 0);
    EXPECT_LE(entries.gathering.due(answers, entries.now), entries.now);
    EXPECT_LE(entries.gathering.due({1, true}, entries.now), entries.now);
    entries.gathering.proposed(answers, entries.now);
    entries.now = entries.now + kRound;
    entries.gathering.committed(0, entries.now);
    EXPECT_FALSE(entries.goes(20));
    EXPECT_TRUE(entries.goes(64));
  }
}

TEST(GroupCommit, ANewLeaderProposesAtOnce) {
  Entries entries;
  entries.round(20, 5);
  EXPECT_FALSE(entries.goes(5));
  entries.gathering.lost();
  EXPECT_TRUE(entries.goes(5));
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
