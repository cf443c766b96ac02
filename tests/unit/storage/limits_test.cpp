// limits_test.cpp: the storage limits on counts and sizes, tested at their real values.
#include <sys/mman.h>

#include "raft/membership.hpp"
#include "sim_disk_fixture.hpp"
#include "storage/healing.hpp"
#include "storage/log_files.hpp"

namespace raftcs::storage::TEST_FILE {
namespace {

class Limits : public OnSimDisk {
 protected:
  void open_with(uint64_t segment_bytes, uint64_t reserve_bytes = 0) {
    options_.segment_bytes = segment_bytes;
    options_.reserve_bytes = reserve_bytes;
    open();
  }
  void leave_free(uint64_t bytes) { disk_.set_capacity(disk_.used_bytes() + bytes); }
  std::vector<ScrubFinding> scrub() {
    std::vector<ScrubTarget> targets = dir_->segments();
    targets.emplace_back();
    std::vector<ScrubFinding> found;
    for (const ScrubTarget& target : targets) {
      for (ScrubSlice slice; !slice.done;) {
        slice = dir_->scrub(target, 1 << 20);
        if (slice.found) found.push_back(*slice.found);
      }
    }
    return found;
  }
};

// A node can vote on a full disk, in space that entries must leave free (kVoteReserveBytes).
TEST_F(Limits, VotesAreWrittenOnAFullDisk) {
  open_with(1 << 20);
  leave_free(100 << 10);
  uint64_t next = 1;
  while (dir_->write(append_batch(next, 1, 1, 1000)).is_ok() && next < 1'000) ++next;
  ASSERT_LT(next, 1'000u);
  for (uint64_t term = 2; term < 2 + (kVoteReserveBytes - kAheadBytes) / kSectorBytes; ++term) {
    WriteBatch vote;
    vote.hard_state = raft::HardState{Term(term), NodeId(2)};
    ASSERT_OK(dir_->write(vote));
  }
}

// However large the reserve is, only kLeftMax of it is kept for snapshots.
TEST_F(Limits, EntriesMayUseAllButTheLast16MiB) {
  open_with(16 << 10, 64 << 20);
  const WriteBatch batch = append_batch(1, 1, 1, 20 << 10);
  leave_free((16 << 20) - 1);
  EXPECT_EQ(dir_->write(batch).code(), RAFTCS_ERR_NO_SPACE);
  leave_free(16 << 20);
  ASSERT_OK(dir_->write(batch));
}

// Payload sizes lie on both sides of kCopiedPayloadBytesMax, and exceed the read buffers of the log
// (kBufferBytes) and of a snapshot (kReadBytes).
TEST_F(Limits, RecordsAndSnapshotsOfAllSizesAreReadAgain) {
  open_with(256 << 10);
  std::vector<raft::Entry> written;
  for (size_t bytes : {1u, 1023u, 1024u, 1025u, 65'535u, 65'536u, 65'537u, 300'000u, 3'000'000u}) {
    const WriteBatch batch = append_batch(written.size() + 1, 1, 1, bytes);
    ASSERT_OK(dir_->write(batch));
    written.push_back(batch.append[0]);
  }
  const std::string body(1'000'000, 's');
  auto writer = dir_->begin_snapshot(make_meta(1, 1));
  ASSERT_OK(writer);
  ASSERT_OK((*writer)->write(body.data(), body.size()));
  ASSERT_OK((*writer)->publish());
  EXPECT_TRUE(scrub().empty());
  open();
  written.erase(written.begin());  // the snapshot has it
  EXPECT_EQ(image_.entries, written);
  auto reader = dir_->open_snapshot(Index(1));
  ASSERT_OK(reader);
  std::string back(body.size() + 1, 0);
  EXPECT_EQ(*(*reader)->read(back.data(), back.size()), body.size());
}

// The payload is never read: the entry is rejected for its length (kRecordBytesMax).
TEST_F(Limits, NoEntryIsLargerThanCanBeReadAgain) {
  const size_t size = (size_t{1} << 30) + 1;
  void* nothing =
      ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  ASSERT_NE(nothing, MAP_FAILED);
  WriteBatch batch = append_batch(1, 1, 1, 1);
  batch.append[0].payload = Bytes::borrow(nothing, size);
  EXPECT_EQ(dir_->write(batch).code(), RAFTCS_ERR_TOO_LARGE);
  ::munmap(nothing, size);
  ASSERT_OK(dir_->write(append_batch(1, 1, 1, 1)));
}

// The description of a snapshot has the members with their addresses (kDescriptionBytesMax).
TEST_F(Limits, ASnapshotOfTheLargestClusterIsReadAgain) {
  raft::SnapshotMeta meta = make_meta(1, 1);
  meta.membership.members.clear();
  for (uint64_t id = 1; id <= raft::kMembersMax; ++id) {
    raft::Member member;
    member.id = NodeId(UINT64_MAX - raft::kMembersMax + id);
    member.peer_address = std::string(raft::kAddressBytesMax, 'p');
    member.client_address = std::string(raft::kAddressBytesMax, 'c');
    member.incarnation = make_uuid(static_cast<uint8_t>(id));
    meta.membership.members.push_back(std::move(member));
  }
  ASSERT_OK(dir_->write(append_batch(1, 1, 1, 1)));
  auto writer = dir_->begin_snapshot(meta);
  ASSERT_OK(writer);
  ASSERT_OK((*writer)->write("body", 4));
  ASSERT_OK((*writer)->publish());
  open();
  ASSERT_TRUE(image_.snapshot);
  EXPECT_EQ(image_.snapshot->membership, meta.membership);
}

// The description of the corruption can exceed kTextBytesMax.
TEST_F(Limits, ALongCorruptionNoteIsTruncated) {
  dir_.reset();
  Healing healing;
  healing.fresh = make_identity();
  healing.fresh.incarnation = make_uuid(5);
  healing.damage = std::string(10'000, 'd');
  ASSERT_OK(heal_directory(disk_, kPath, healing));
  const auto read = read_healing(disk_, kPath);
  ASSERT_OK(read);
  ASSERT_TRUE(*read);
  EXPECT_EQ((*read)->damage, std::string(4096, 'd'));
}

}  // namespace
}  // namespace raftcs::storage::TEST_FILE
