// The note of a copy that differs, on a disk that fails.
#include "server/lanes/difference_note.hpp"

#include <gtest/gtest.h>

#include "support/sim_disk.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class DifferenceNote : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(disk_.make_directories(where_.directory).is_ok());
    ASSERT_TRUE(disk_.sync_directory("/").is_ok());
    note_.note({ServiceNum(2), Index(UINT64_MAX), UINT32_MAX, true, false, UINT64_MAX});
  }
  Result<std::optional<rsm::AnswersTaken>> after_a_power_cut() {
    disk_.crash({});
    return server::DifferenceNote(disk_, where_).recall(Index(5));
  }

  sim::SimDisk disk_;
  const files::Where where_ = files::of_service("/data", 2);
  server::DifferenceNote note_{disk_, where_};
};

TEST_F(DifferenceNote, SurvivesAPowerCut) {
  note_.write();
  const auto recalled = after_a_power_cut();
  ASSERT_TRUE(recalled && *recalled);
  EXPECT_EQ((*recalled)->entry, Index(UINT64_MAX));
  EXPECT_EQ((*recalled)->part, UINT32_MAX);
  EXPECT_EQ((*recalled)->digest, UINT64_MAX);
}

TEST_F(DifferenceNote, CountsWhileTheDiskIsFullAndIsWrittenAfterwards) {
  disk_.set_capacity(0);
  note_.write();
  EXPECT_TRUE(note_.recall(Index(5)).value());
  disk_.set_capacity(std::nullopt);
  note_.write();
  EXPECT_TRUE(after_a_power_cut().value());
}

TEST_F(DifferenceNote, ADamagedOneIsNotTakenForNone) {
  note_.write();
  ASSERT_TRUE(disk_.cut(where_.path("differs"), 3));
  const Status status = after_a_power_cut().status();
  EXPECT_EQ(status.code(), RAFTCS_ERR_CORRUPT);
  EXPECT_NE(status.text().find("/data/files-2-differs"), std::string::npos) << status.text();
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
