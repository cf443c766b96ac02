// pipelining_test.cpp: commands that follow another or are late, and the replies of idle sessions.
#include "tests/unit/rsm/support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {

Command following(uint64_t id, uint64_t after, uint64_t lowest = 1) {
  Command command = cmd(1, id, "x", lowest);
  command.after = RequestId(after);
  return command;
}

void begin_at(Rig* rig, uint32_t level) {
  rig->begin(2);
  rig->apply({RaiseLevel{level}});
}

TEST(Pipelining, ACommandIsIgnoredUntilItsPredecessorIsAnswered) {
  Rig rig;
  begin_at(&rig, kLevelPipelining);
  rig.apply({following(2, 1, 2)});
  EXPECT_TRUE(rig.out.replies.empty());
  EXPECT_TRUE(rig.out.ordered_commands.at(0).is_ignored);
  rig.apply({cmd(1, 1, "a"), following(2, 1)});
  EXPECT_EQ(rig.out.replies.at(0).kind, ReplyKind::applied);
  EXPECT_EQ(rig.out.replies.at(1).kind, ReplyKind::applied);
  EXPECT_FALSE(rig.out.ordered_commands.at(0).is_ignored);
}

TEST(Pipelining, ACommandIsRefusedWithItsPredecessor) {
  Rig rig({.reply_bytes_max = 100});
  begin_at(&rig, kLevelPipelining);
  rig.one(cmd(1, 1, std::string(98, 'r')));
  EXPECT_EQ(rig.one(cmd(1, 2, "b")).kind, ReplyKind::too_many_replies);
  EXPECT_EQ(rig.one(following(3, 2, 2)).kind, ReplyKind::too_many_replies);
}

TEST(Pipelining, ALateCommandNeverRunsAndKeepsAnEarlierReply) {
  Rig rig, restored;
  begin_at(&rig, kLevelPipelining);
  const auto late = [](Command command) {
    command.is_late = true;
    return command;
  };
  rig.one(cmd(1, 1, "a"));
  EXPECT_EQ(rig.one(late(cmd(1, 1, "a"))).kind, ReplyKind::duplicate);
  EXPECT_EQ(rig.one(late(cmd(1, 2, "b"))).app_code, kFailedAsLate);
  const std::string snapshot = bytes_of(rig.machine);
  ASSERT_TRUE(restored.machine.restore(reader_of(snapshot)).is_ok());
  EXPECT_EQ(restored.one(cmd(1, 2, "b")).kind, ReplyKind::failed);
}

TEST(IdleReplies, AFullCacheLeavesEachSessionAnAllowanceUntilItIsReleased) {
  const std::string large(kReplyAllowanceBytes, 'r');
  for (const uint32_t level : {kLevelIdleReplies - 1, kLevelIdleReplies}) {
    Rig rig;
    begin_at(&rig, level);
    rig.apply({SetMemoryBudget{{.reply_bytes = 2 * kReplyAllowanceBytes}}});
    rig.one(cmd(2, 1, large + large));
    rig.apply({cmd(1, 1, "a"), cmd(1, 2, large), cmd(1, 3, "c")});
    const auto expected =
        level == kLevelIdleReplies ? ReplyKind::applied : ReplyKind::too_many_replies;
    EXPECT_EQ(rig.out.replies.at(1).kind, expected);
    EXPECT_EQ(rig.out.replies.at(2).kind, ReplyKind::too_many_replies);
    rig.apply({ReleaseReplies{{{SessionNum(2), RequestId(2)}}}});
    EXPECT_EQ(rig.one(cmd(1, 3, "c")).kind, expected);
  }
}

}  // namespace raftcs::rsm::testing::TEST_FILE
