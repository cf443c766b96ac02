// The stored record of a replica's divergence, on a disk that fails.
#include "server/decoupled/divergence_record.hpp"

#include <gtest/gtest.h>

#include "storage/identity_file.hpp"
#include "support/sim_disk.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class DivergenceRecord : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(disk_.make_directories(where_.directory).is_ok());
    ASSERT_TRUE(disk_.sync_directory("/").is_ok());
    note_.note(record_);
  }
  Result<server::AuditRecord> after_a_power_cut() {
    disk_.crash({});
    return server::DivergenceRecord(disk_, where_).recall();
  }

  const wire::ReplyDigest largest_{Term(UINT64_MAX), Index(UINT64_MAX), UINT32_MAX, UINT64_MAX};
  const server::AuditRecord record_{{{largest_, UINT64_MAX, Index(UINT64_MAX)}},
                                    std::vector(wire::kOverruledMax, largest_)};
  sim::SimDisk disk_;
  const files::Where where_ = files::of_service("/data", 2);
  server::DivergenceRecord note_{disk_, where_};
};

TEST_F(DivergenceRecord, SurvivesAPowerCut) {
  note_.write();
  EXPECT_EQ(after_a_power_cut().value(), record_);
}

// Samples of the stored formats: release 64bdd57 wrote only the first file.
TEST_F(DivergenceRecord, ReadsStoredFiles) {
  const auto with_file = [this](const char* name, const std::string& text) {
    EXPECT_TRUE(storage::replace_file(disk_, where_.path(name), Bytes::copy(text)).is_ok());
    return server::DivergenceRecord(disk_, where_).recall().value();
  };
  server::AuditRecord expected{{{{Term(), Index(1042), 1, 77}, 0, Index()}}, {}};
  EXPECT_EQ(with_file("differs", "1042 1 77\n"), expected);
  expected = {{{{Term(3), Index(1042), 1, 77}, 88, Index(1050)}}, {{Term(2), Index(900), 0, 66}}};
  EXPECT_EQ(with_file("votes", "own 1042 1 77 3 88 1050\nmajority 900 0 66 2\n"), expected);
  EXPECT_EQ(with_file("differs", "1042 1 77\n crc32c 3075822998\n"), expected);
  EXPECT_EQ(with_file("votes",
                      "own 1042 1 77 3 88 1050\nmajority 900 0 66 2\nown 0 0 0 0 0 3429912981\n"),
            expected);
}

TEST_F(DivergenceRecord, CountsWhileTheDiskIsFullAndIsWrittenAfterwards) {
  disk_.set_capacity(0);
  note_.write();
  EXPECT_EQ(note_.recall().value(), record_);
  disk_.set_capacity(std::nullopt);
  note_.write();
  EXPECT_EQ(after_a_power_cut().value(), record_);
}

TEST_F(DivergenceRecord, ACorruptDiffersIsRestoredFromVotes) {
  note_.write();
  const auto intact = disk_.contents(where_.path("differs"));
  ASSERT_TRUE(disk_.flip(where_.path("differs"), 2, 1));
  EXPECT_EQ(note_.recall().value(), record_);
  EXPECT_EQ(disk_.contents(where_.path("differs")), intact);
}

TEST_F(DivergenceRecord, CorruptVotesLoseTheVerdictsAndKeepTheDivergence) {
  note_.write();
  ASSERT_TRUE(disk_.flip(where_.path("votes"), 200, 1));
  wire::ReplyDigest expected = largest_;
  expected.term = {};
  const server::AuditRecord rest{{{expected, 0, Index(UINT64_MAX)}}, {}};
  EXPECT_EQ(note_.recall().value(), rest);
  EXPECT_EQ(after_a_power_cut().value(), rest);
}

TEST_F(DivergenceRecord, ACorruptRecordIsNotTreatedAsAbsent) {
  note_.write();
  ASSERT_TRUE(disk_.cut(where_.path("differs"), 3));
  ASSERT_TRUE(disk_.cut(where_.path("votes"), 3));
  const Status status = after_a_power_cut().status();
  EXPECT_EQ(status.code(), RAFTCS_ERR_CORRUPT);
  EXPECT_NE(status.text().find("/data/files-2-differs"), std::string::npos) << status.text();
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
