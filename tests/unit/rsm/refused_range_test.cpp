// refused_range_test.cpp: the order of a session's commands when its reply cache is full.
#include "tests/unit/rsm/support.hpp"

namespace raftcs::rsm::testing::TEST_FILE {

// Command 1 fills the cache, and 2 and 3 are refused.
void fill_reply_cache(Rig* rig, uint32_t level) {
  rig->begin(1);
  rig->apply({RaiseLevel{level}});
  EXPECT_EQ(rig->one(cmd(1, 1, std::string(98, 'r'))).data.size(), 100u);
  EXPECT_EQ(rig->one(cmd(1, 2, "b")).kind, ReplyKind::too_many_replies);
  EXPECT_EQ(rig->one(cmd(1, 3, "c")).kind, ReplyKind::too_many_replies);
}

TEST(RefusedRange, NoCommandOvertakesARefusedOneAlsoAfterARestore) {
  Rig rig({.reply_bytes_max = 100}), restored({.reply_bytes_max = 100});
  fill_reply_cache(&rig, kLevelOrder);
  const std::string snapshot = bytes_of(rig.machine);
  ASSERT_TRUE(restored.machine.restore(reader_of(snapshot)).is_ok());
  for (Rig* each : {&rig, &restored}) {
    EXPECT_EQ(each->one(cmd(1, 4, "d", 2)).kind, ReplyKind::too_many_replies);
    EXPECT_EQ(each->one(cmd(1, 2, "b", 2)).kind, ReplyKind::applied);
    EXPECT_EQ(each->one(cmd(1, 5, "e", 2)).kind, ReplyKind::too_many_replies);
    for (uint64_t id = 3; id <= 6; ++id)
      EXPECT_EQ(each->one(cmd(1, id, "x", 2)).kind, ReplyKind::applied);
  }
}

TEST(RefusedRange, AnAbandonedCommandHoldsNothingBack) {
  Rig rig({.reply_bytes_max = 100});
  fill_reply_cache(&rig, kLevelOrder);
  EXPECT_EQ(rig.one(cmd(1, 3, "c", 3)).kind, ReplyKind::applied);
  EXPECT_EQ(rig.one(cmd(1, 9, "x", 3)).kind, ReplyKind::applied);
}

TEST(RefusedRange, ANewHolderCannotRunACommandThatWasOvertaken) {
  for (const uint32_t level : {kLevelOrder - 1, kLevelOrder}) {
    Rig rig, restored;
    rig.begin(1);
    rig.apply({RaiseLevel{level}});
    rig.apply({cmd(1, 1, "a"), cmd(1, 3, "c"), TakeOver{SessionNum(1), HolderId(1ULL << 60)}});
    const std::string snapshot = bytes_of(rig.machine);
    ASSERT_TRUE(restored.machine.restore(reader_of(snapshot)).is_ok());
    for (Rig* each : {&rig, &restored}) {
      EXPECT_EQ(each->one(cmd(1, 1, "a")).kind, ReplyKind::duplicate);
      EXPECT_EQ(each->one(cmd(1, 2, "b")).kind,
                level == kLevelOrder ? ReplyKind::failed : ReplyKind::applied);
      EXPECT_EQ(each->one(cmd(1, 5, "e")).kind, ReplyKind::applied);
      EXPECT_EQ(each->one(cmd(1, 4, "d")).kind, ReplyKind::applied);
    }
  }
}

TEST(RefusedRange, ALogOfAnEarlierLevelGivesItsFirstResults) {
  Rig rig({.reply_bytes_max = 100});
  fill_reply_cache(&rig, kLevelOrder - 1);
  EXPECT_EQ(rig.one(cmd(1, 4, "d", 2)).kind, ReplyKind::applied);
}

}  // namespace raftcs::rsm::testing::TEST_FILE
