// Entries are read again from the files of the log, as they were written.
#include <map>

#include "base/prng.hpp"
#include "sim_disk_fixture.hpp"
#include "storage/record.hpp"

namespace raftcs::storage::TEST_FILE {
namespace {

using ReadAgain = OnSimDisk;

TEST_F(ReadAgain, EntriesMatchAfterTruncationsResetsAndRestarts) {  // kGapBytesMax
  Prng random(5);
  std::vector<raft::Entry> log;
  uint64_t first = 1, term = 1;
  for (int step = 0; step < 300; ++step) {
    WriteBatch batch;
    if (!log.empty() && random.chance(0.15)) {
      log.resize(random.between(log.size() - std::min<size_t>(log.size(), 6), log.size() - 1));
      batch.truncate_from = Index(first + log.size());
      ++term;
    }
    batch.hard_state = raft::HardState{Term(term), NodeId(1)};
    for (uint64_t n = random.between(1, 4); n > 0; --n) {
      log.push_back(make_entry(first + log.size(), term, random.between(0, 1500),
                               static_cast<char>('a' + step % 26)));
      batch.append.push_back(log.back());
    }
    ASSERT_OK(dir_->write(batch));
    if (random.chance(0.05)) open();
    const size_t from = random.between(0, log.size() - 1);
    const size_t to = random.between(from, log.size() - 1);
    const EntriesRead read = dir_->read(log[from].index, log[to].index);
    ASSERT_OK(read.status);
    ASSERT_TRUE(std::equal(&log[from], &log[to] + 1, read.entries.begin(), read.entries.end()));
  }
  EXPECT_EQ(dir_->read(Index(1), log.back().index.next()).status.code(), RAFTCS_ERR_COMPACTED);

  WriteBatch reset = append_batch(5001, 2, term, 10);
  auto writer = dir_->begin_snapshot(make_meta(5000, term));
  ASSERT_OK(writer);
  ASSERT_OK((*writer)->publish());
  reset.reset_log = make_meta(5000, term);
  ASSERT_OK(dir_->write(reset));
  EXPECT_EQ(dir_->read(Index(1), Index(1)).status.code(), RAFTCS_ERR_COMPACTED);
  EXPECT_EQ(dir_->read(Index(5001), Index(5002)).entries, reset.append);
}

TEST_F(ReadAgain, EntriesOfARecycledSegmentAreReportedAsCompacted) {
  for (uint64_t i = 1; i <= 60; ++i) ASSERT_OK(dir_->write(append_batch(i, 1, 1, 900)));
  auto writer = dir_->begin_snapshot(make_meta(50, 1));
  ASSERT_OK(writer);
  ASSERT_OK((*writer)->publish());
  ASSERT_OK(dir_->compact(Index(50)));
  const EntriesRead gone = dir_->read(Index(1), Index(60));
  EXPECT_EQ(gone.status.code(), RAFTCS_ERR_COMPACTED);
  EXPECT_FALSE(gone.found);
  EXPECT_EQ(dir_->read(Index(51), Index(60)).entries.size(), 10u);
}

TEST_F(ReadAgain, CorruptEntriesAreReportedAndNeverReturned) {
  const WriteBatch batch = append_batch(1, 3, 1, 100);
  ASSERT_OK(dir_->write(batch));
  const std::string path = join_path(kPath, segment_name(1));
  size_t found = 0;
  for (uint64_t at = 0; at < 4 * kSectorBytes; ++at) {
    ASSERT_TRUE(disk_.flip(path, at, 0x40));
    const EntriesRead read = dir_->read(Index(1), Index(3));
    ASSERT_TRUE(disk_.flip(path, at, 0x40));
    if (read.status.is_ok()) {
      ASSERT_EQ(read.entries, batch.append) << at;
      continue;
    }
    ++found;
    ASSERT_TRUE(read.found && read.entries.empty()) << at;
    EXPECT_LT(at - read.found->offset, record_bytes(100));
    EXPECT_EQ(read.found->file, path);
  }
  EXPECT_EQ(found, 3 * (sizeof(RecordHeader) + 100));  // padding is never returned

  disk_.fail_nth(sim::Call::read, 1);
  EXPECT_TRUE(dir_->read(Index(1), Index(3)).found);
  ASSERT_TRUE(disk_.cut(path, 2 * kSectorBytes + 300));
  EXPECT_TRUE(dir_->read(Index(1), Index(3)).found);
}

}  // namespace
}  // namespace raftcs::storage::TEST_FILE
