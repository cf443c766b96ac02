// extent_test.cpp: a log file that was truncated or deleted is never accepted as complete.
//
// Every write records the extent of the files (storage/record.hpp). crash_engine.hpp checks the
// converse as W6 and W10: no crash leaves files that are shorter than the recorded extent.
#include <algorithm>

#include "sim_disk_fixture.hpp"
#include "storage/inspect.hpp"
#include "storage/write_encoder.hpp"

namespace raftcs::storage::TEST_FILE {
namespace {

using sim::SimDisk;

std::string path_of(uint64_t segment) { return join_path(kPath, segment_name(segment)); }

bool finds_damage(SimDisk& disk) {
  auto findings = verify_directory(disk, kPath);
  return findings &&
         std::any_of(findings->begin(), findings->end(), [](const Finding& f) { return f.damage; });
}

class ExtentTest : public OnSimDisk {
 protected:
  void SetUp() override {
    OnSimDisk::SetUp();
    options_.segment_bytes = 8 << 10;
    open();
  }
  void write(uint64_t index, size_t bytes) {
    ASSERT_OK(dir_->write(append_batch(index, 1, 1, bytes)));
  }
  // Returns a copy of the disk after a power cut.
  std::unique_ptr<SimDisk> stopped() const {
    auto disk = disk_.clone();
    disk->crash({});
    return disk;
  }
  Result<std::unique_ptr<DataDir>> open_on(SimDisk& disk, bool accept = false) {
    Options options = options_;
    if (accept) options.accept_shortened = [](const Status&, Index) { return Status::ok(); };
    return DataDir::open(disk, kPath, options, nullptr);
  }
  // Truncates the last segment to every `stride`th length below its end. Counts the cuts in `cuts`.
  void expect_every_cut_is_found(uint64_t stride, uint64_t* cuts) {
    const ScrubTarget last = dir_->segments().back();
    for (uint64_t size = last.end % stride; size < last.end; size += stride, ++*cuts) {
      auto disk = stopped();
      ASSERT_TRUE(disk->cut(path_of(last.segment), size));
      const std::string where = path_of(last.segment) + " cut to " + std::to_string(size) + " of " +
                                std::to_string(last.end);
      ASSERT_TRUE(finds_damage(*disk)) << where;
      const Status status = open_on(*disk).status();
      ASSERT_EQ(status.code(), RAFTCS_ERR_CORRUPT) << where;
      const std::string text = status.text();
      // Without the first record of the only segment, the error cannot name an entry.
      ASSERT_TRUE(text.find("the last good entry is") != std::string::npos ||
                  (size < record_bytes(kSegmentStartBytes) &&
                   text.find("holds no log") != std::string::npos))
          << where << ": " << text;
    }
  }
};

TEST_F(ExtentTest, PS_14_EveryCutOfEveryLogIsFound) {
  uint64_t cuts = 0;
  for (uint64_t index = 1; index <= 40 && !HasFatalFailure(); ++index) {
    write(index, 37 * (index % 23));
    if (index % 11 == 0) open();
    if (index % 7 == 0) dir_->prepare_ahead();
    expect_every_cut_is_found(61, &cuts);
  }
  EXPECT_GT(dir_->segments().back().segment, 3u);
  EXPECT_GT(cuts, 1000u);
  expect_every_cut_is_found(1, &cuts);
}

TEST_F(ExtentTest, PS_14_TheReportNamesFileLengthsAndEntry) {
  for (uint64_t index = 1; index <= 4; ++index) write(index, 900);
  auto disk = stopped();
  const uint64_t size = disk->contents(path_of(1))->size();
  ASSERT_TRUE(disk->cut(path_of(1), 3000));
  const std::string text = open_on(*disk).status().text();
  for (const std::string& part : {path_of(1) + " at offset 3000", std::to_string(size) + " bytes",
                                  std::string("the last good entry is 1)")})
    EXPECT_NE(text.find(part), std::string::npos) << part << " in " << text;
  auto findings = verify_directory(*disk, kPath);
  ASSERT_OK(findings);
  EXPECT_EQ(findings->back().file, segment_name(1));
  EXPECT_EQ(findings->back().offset, 3000u);
  uint64_t lines = 0;
  ASSERT_OK(dump_directory(*disk, kPath, [&](const std::string&) { ++lines; }));
  EXPECT_GT(lines, 4u);
}

// None of the remaining files mentions an entry of the missing one.
TEST_F(ExtentTest, PS_14_AMissingNewestSegmentIsDetected) {
  uint64_t gone = 0;
  for (uint64_t index = 1; index <= 60; ++index) {
    write(index, 700);
    const uint64_t newest = dir_->segments().back().segment;
    if (newest == 1) continue;
    auto disk = stopped();
    ASSERT_OK(disk->remove(path_of(newest)));
    ASSERT_OK(disk->sync_directory(kPath));
    ASSERT_TRUE(finds_damage(*disk)) << index;
    const Status status = open_on(*disk).status();
    ASSERT_EQ(status.code(), RAFTCS_ERR_CORRUPT) << index;
    ASSERT_NE(status.text().find(path_of(newest)), std::string::npos) << status.text();
    ++gone;
  }
  EXPECT_GT(gone, 40u);
}

TEST_F(ExtentTest, PS_14_AnAcceptedTruncationKeepsTheRestAndIsReportedOnce) {
  for (uint64_t index = 1; index <= 30; ++index) write(index, 900);
  const ScrubTarget last = dir_->segments().back();
  auto disk = stopped();
  ASSERT_TRUE(disk->cut(path_of(last.segment), last.end / 2));
  uint64_t next = 0;
  {
    auto dir = open_on(*disk, true);
    ASSERT_OK(dir);
    EXPECT_EQ((*dir)->shortened().code(), RAFTCS_ERR_CORRUPT);
    next = (*dir)->take_boot_image().entries.size() + 1;
    EXPECT_GT(next, 20u);
    EXPECT_LE(next, 30u);
    ASSERT_OK((*dir)->write(append_batch(next, 1, 2, 900)));
  }
  auto again = open_on(*disk);
  ASSERT_OK(again);
  EXPECT_TRUE((*again)->shortened().is_ok());
  EXPECT_EQ((*again)->take_boot_image().entries.size(), next);
}

// If segments are prepared in idle moments, as on a node, recording the extent costs no sync.
TEST_F(ExtentTest, AWriteIsOneSyncAlsoWhereASegmentBegins) {
  for (uint64_t index = 1; index <= 100; ++index) {
    while (dir_->prepare_ahead()) {
    }
    const uint64_t before = disk_.calls(sim::Call::sync);
    write(index, 700);
    ASSERT_EQ(disk_.calls(sim::Call::sync), before + 1) << index;
  }
  EXPECT_GT(dir_->segments().back().segment, 10u);
}

TEST_F(ExtentTest, PS_14_OtherCorruptionIsNotAccepted) {
  for (uint64_t index = 1; index <= 6; ++index) write(index, 900);
  auto disk = stopped();
  ASSERT_TRUE(disk->cut(path_of(1), dir_->segments().back().end - 700));
  ASSERT_TRUE(disk->flip(path_of(1), 1800, 1));
  EXPECT_EQ(open_on(*disk, true).status().code(), RAFTCS_ERR_CORRUPT);
}

// A log as commit 6d39920 wrote it, without recorded extents.
class OldLog : public ExtentTest {
 protected:
  void SetUp() override {
    ExtentTest::SetUp();
    dir_.reset();
    SegmentStart start;
    start.number = 1;
    start.incarnation = make_identity().incarnation;
    const RecordSeed seed(start.incarnation, 1);
    std::vector<uint8_t> buffer;
    std::string bytes;
    uint64_t end = 0;
    uint32_t checksum = 0;
    for (uint64_t index = 0; index <= kEntries; ++index) {
      const WriteBatch batch = index == 0 ? WriteBatch() : append_batch(index, 1, 1, 300);
      const WriteEncoder encoder(
          buffer, seed,
          {bytes.size(), 1, index == 0, end, checksum, index == 0 ? &start : nullptr, {}}, batch);
      for (const sys::File::Piece& p : encoder.pieces())
        bytes.append(static_cast<const char*>(p.data), p.size);
      end = encoder.end();
      checksum = encoder.end_checksum();
    }
    for (const std::string& path : disk_.files())
      if (path.find("/log-") != std::string::npos) ASSERT_OK(disk_.remove(path));
    auto file = disk_.open(path_of(1), sys::OpenMode::create);
    ASSERT_OK(file);
    ASSERT_OK((*file)->write_at(0, bytes.data(), bytes.size()));
    ASSERT_OK((*file)->sync_data());
    ASSERT_OK(disk_.sync_directory(kPath));
  }
  static constexpr uint64_t kEntries = 6;
};

TEST_F(OldLog, ATruncatedLogOfAnOldReleaseStillOpens) {
  for (uint64_t entries = 0; entries <= kEntries; ++entries) {
    auto disk = stopped();
    const uint64_t size = 512 + entries * 512;
    ASSERT_EQ(disk->cut(path_of(1), size), entries < kEntries);
    EXPECT_FALSE(finds_damage(*disk));
    auto dir = open_on(*disk);
    ASSERT_OK(dir);
    EXPECT_EQ((*dir)->take_boot_image().entries.size(), entries);
  }
}

TEST_F(OldLog, IsGuardedFromItsFirstOpening) {
  open();
  ASSERT_EQ(image_.entries.size(), kEntries);
  write(kEntries + 1, 300);
  ASSERT_EQ(dir_->segments().back().segment, 2u);
  uint64_t cuts = 0;
  expect_every_cut_is_found(7, &cuts);
  EXPECT_GT(cuts, 50u);
  for (uint64_t size = 0; size < 512 * (kEntries + 1); size += 100) {
    auto disk = stopped();
    ASSERT_TRUE(disk->cut(path_of(1), size));
    EXPECT_EQ(open_on(*disk).status().code(), RAFTCS_ERR_CORRUPT) << size;
  }
}

TEST_F(OldLog, OpensOnAFullDiskAndIsGuardedWhenThereIsRoom) {
  options_.segment_bytes = 4096;
  disk_.set_capacity(disk_.used_bytes() + 2048);
  open();
  EXPECT_EQ(image_.entries.size(), kEntries);
  EXPECT_EQ(dir_->segments().size(), 1u);
  disk_.set_capacity(std::nullopt);
  for (int i = 0; i < 2; ++i) {
    open();
    EXPECT_EQ(image_.entries.size(), kEntries);
    EXPECT_EQ(dir_->segments().size(), 2u);
  }
}

// The disk fills up at any point, and votes and restarts follow.
TEST_F(ExtentTest, PS_14_AFullDiskIsNotCorruptionAndHidesNone) {
  uint64_t cuts = 0;
  for (uint64_t room = 0; room < (20 << 10) && !HasFatalFailure(); room += 1111) {
    disk_.wipe();
    ASSERT_OK(DataDir::create(disk_, kPath, make_identity()));
    disk_.set_capacity(std::nullopt);
    open();
    disk_.set_capacity(disk_.used_bytes() + room);
    uint64_t next = 1;
    while (dir_->write(append_batch(next, 1, 1, 700)).is_ok()) ++next;
    EXPECT_EQ(dir_->write(append_batch(next, 1, 1, 700)).code(), RAFTCS_ERR_NO_SPACE);
    for (uint64_t term = 2; term < 4; ++term) {
      WriteBatch vote;
      vote.hard_state = raft::HardState{Term(term), NodeId(2)};
      const Status status = dir_->write(vote);
      ASSERT_TRUE(status.is_ok() || status.code() == RAFTCS_ERR_NO_SPACE) << status.text();
    }
    expect_every_cut_is_found(97, &cuts);
    disk_.set_capacity(std::nullopt);
    open();
    EXPECT_EQ(image_.entries.size(), next - 1);
  }
  EXPECT_GT(cuts, 300u);
}

}  // namespace
}  // namespace raftcs::storage::TEST_FILE
