// A witness keeps everything that it acknowledged, across crashes and bit rot (witness_dir.hpp).
#include "storage/witness_dir.hpp"

#include "base/prng.hpp"
#include "raft/membership.hpp"
#include "sim_disk_fixture.hpp"
#include "storage/inspect.hpp"

namespace raftcs::storage::TEST_FILE {
namespace {

class WitnessDirTest : public OnSimDisk {
 protected:
  void SetUp() override {
    Identity identity = make_identity();
    identity.witness = true;
    ASSERT_OK(DataDir::create(disk_, kPath, identity));
    open();
  }
  static WriteBatch batch(uint64_t n) {
    WriteBatch b;
    b.hard_state = raft::HardState{Term(n), NodeId(n % 3 + 1)};
    b.reset_log = make_meta(10 * n, n);
    return b;
  }
  static std::string file() { return join(kPositionName); }
  static std::string join(const std::string& name) { return std::string(kPath) + "/" + name; }
};

TEST_F(WitnessDirTest, KeepsTermVoteAndPosition) {
  EXPECT_FALSE(image_.snapshot);
  EXPECT_TRUE(dir_->identity().witness);
  ASSERT_OK(dir_->write(batch(4)));
  WriteBatch vote;
  vote.hard_state = raft::HardState{Term(5), NodeId(2)};
  ASSERT_OK(dir_->write(vote));
  open();
  EXPECT_EQ(image_.hard_state, (raft::HardState{Term(5), NodeId(2)}));
  ASSERT_TRUE(image_.snapshot);
  EXPECT_EQ(*image_.snapshot, make_meta(40, 4));
  EXPECT_LT(disk_.used_bytes(), 2u << 20);
}

TEST_F(WitnessDirTest, ThePositionOfTheLargestClusterFits) {
  WriteBatch large = batch(4);
  large.reset_log->membership.members.clear();
  for (uint64_t id = 1; id <= raft::kMembersMax; ++id) {
    raft::Member m;
    m.id = NodeId(id);
    m.peer_address = std::string(raft::kAddressBytesMax, 'p');
    m.client_address = std::string(raft::kAddressBytesMax, 'c');
    large.reset_log->membership.members.push_back(std::move(m));
  }
  EXPECT_LT(raft::encode_membership(large.reset_log->membership).size() + 200, kPositionCopyBytes);
  ASSERT_OK(dir_->write(large));
  open();
  EXPECT_EQ(image_.snapshot, large.reset_log);
}

TEST_F(WitnessDirTest, D7_APowerCutLosesNoAcknowledgedWrite) {
  Prng prng(1);
  uint64_t promised = 0;
  for (uint64_t n = 1; n <= 200; ++n) {
    disk_.power_off_after(prng.below(6));
    if (dir_->write(batch(n)).is_ok()) promised = n;
    dir_.reset();
    disk_.crash(prng);
    disk_.clear_faults();
    open();
    if (HasFatalFailure()) return;
    const uint64_t found = image_.hard_state.term.value;
    ASSERT_TRUE(found == promised || found == n) << n;
    if (found != 0) {
      ASSERT_EQ(*image_.snapshot, make_meta(10 * found, found));
    }
    promised = found;
  }
}

TEST_F(WitnessDirTest, W7_OneCorruptCopyIsRepairedAndTwoAreFatal) {
  ASSERT_OK(dir_->write(batch(4)));
  for (const size_t copy : {size_t{0}, kPositionCopyBytes}) {
    for (uint64_t offset = 0; offset < 100; ++offset) {
      dir_.reset();
      ASSERT_TRUE(disk_.flip(file(), copy + offset, 0x10));
      notes_.clear();
      open();
      if (HasFatalFailure()) return;
      ASSERT_EQ(notes_.size(), 1u) << offset;
      ASSERT_EQ(*image_.snapshot, make_meta(40, 4));
    }
  }
  dir_.reset();
  ASSERT_TRUE(disk_.flip(file(), 30, 1) && disk_.flip(file(), kPositionCopyBytes + 30, 1));
  EXPECT_EQ(DataDir::open(disk_, kPath, options_, nullptr).status().code(), RAFTCS_ERR_CORRUPT);
}

TEST_F(WitnessDirTest, CanBeVerifiedAndDumpedWithoutOpening) {
  ASSERT_OK(dir_->write(batch(4)));
  dir_.reset();
  const auto look = [this] {
    const auto findings = verify_directory(disk_, kPath);
    EXPECT_TRUE(findings.is_ok());
    return findings ? *findings : std::vector<Finding>();
  };
  ASSERT_EQ(look().size(), 1u);
  EXPECT_FALSE(look()[0].damage);
  EXPECT_NE(look()[0].text.find("entry 40 of term 4"), std::string::npos) << look()[0].text;
  ASSERT_TRUE(disk_.flip(file(), 30, 1));
  ASSERT_EQ(look().size(), 2u);
  EXPECT_FALSE(look()[1].damage) << "opening mends it";
  std::vector<std::string> lines;
  ASSERT_OK(dump_directory(disk_, kPath, [&](const std::string& line) { lines.push_back(line); }));
  ASSERT_EQ(lines.size(), 2u);
  EXPECT_NE(lines[1].find("\"index\":40,\"term\":4"), std::string::npos) << lines[1];
  ASSERT_TRUE(disk_.flip(file(), kPositionCopyBytes + 30, 1));
  ASSERT_EQ(look().size(), 1u);
  EXPECT_TRUE(look()[0].damage);
}

TEST_F(WitnessDirTest, RC_01_AMissingPositionFileIsCorruption) {
  dir_.reset();
  ASSERT_TRUE(disk_.lose(file()));
  EXPECT_EQ(DataDir::open(disk_, kPath, options_, nullptr).status().code(), RAFTCS_ERR_CORRUPT);
}

}  // namespace
}  // namespace raftcs::storage::TEST_FILE
