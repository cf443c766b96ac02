// The index jump: a cluster that starts from old data continues above all indexes ever issued,
// whatever interrupts its first start.
#include "server/backup/index_jump.hpp"

#include <gtest/gtest.h>

#include "raft/membership.hpp"
#include "rsm/ops.hpp"
#include "server/backup/recovery.hpp"
#include "support/node_harness.hpp"

namespace raftcs::server::TEST_FILE {
namespace {

using sim::LedgerTypes;
using sim::SimDisk;
using test::NodeHarness;
using test::TestClient;

constexpr char kData[] = "/data";
constexpr int64_t kWallMs = 1'800'000'000'700;  // 2027
constexpr Index kThen(1'800'000'000'700'000);
constexpr uint64_t kFar = 1'000'000'000'000;

// One survivor of three after force-new-cluster, before its first start.
class LeapTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(cluster_.wait_for_leader(), 0u);
    TestClient client(cluster_, cluster_.wait_for_leader());
    ASSERT_TRUE(client.create(1, 1));
    for (uint64_t id = 1; id <= 5; ++id) client.command(1, id);
    cluster_.run(2 * kNsPerSecond);
    ops_ = cluster_.ledger(1).ops.size();
    ASSERT_EQ(ops_, 5u);
    for (uint64_t id = 1; id <= 3; ++id) cluster_.kill(id);
    auto forced = force_new_cluster(disk(), kData, random_, true);
    ASSERT_TRUE(forced.is_ok()) << forced.status().text();
    last_ = forced->new_last;
    types_.load();
  }
  SimDisk& disk() { return cluster_.disk(1); }

  struct Start {
    Status status;
    raft::BootImage image;
    std::vector<std::string> notes;
  };
  Start start(SimDisk& on, rsm::TypeSource& types, int64_t wall_ms = kWallMs) {
    Start s;
    auto dir = storage::DataDir::open(on, kData, {}, nullptr);
    EXPECT_TRUE(dir.is_ok()) << dir.status().text();
    if (!dir) return s;
    s.image = (*dir)->take_boot_image();
    s.status = leap_if_marked(on, kData, **dir, types, wall_ms, &s.image, &s.notes);
    return s;
  }
  // Returns the boot image that a later start would find.
  raft::BootImage image_of(SimDisk& on) {
    auto dir = storage::DataDir::open(on, kData, {}, nullptr);
    EXPECT_TRUE(dir.is_ok()) << dir.status().text();
    return dir ? (*dir)->take_boot_image() : raft::BootImage();
  }
  void append(SimDisk& on, raft::EntryType type, Bytes payload = {}) {
    auto dir = storage::DataDir::open(on, kData, {}, nullptr);
    ASSERT_TRUE(dir.is_ok()) << dir.status().text();
    const raft::Entry last = (*dir)->take_boot_image().entries.back();
    storage::WriteBatch batch;
    batch.append.push_back({last.index.next(), last.term, type, last.time, std::move(payload)});
    ASSERT_TRUE((*dir)->write(batch).is_ok());
  }
  static bool is_marked(SimDisk& on) { return *on.exists("/data/leap"); }
  void expect_leapt(SimDisk& on) {
    const raft::BootImage image = image_of(on);
    ASSERT_TRUE(image.snapshot);
    EXPECT_EQ(image.snapshot->index, kThen);
    EXPECT_TRUE(is_alone(image.snapshot->membership, NodeId(1)));
    EXPECT_TRUE(image.entries.empty());
    EXPECT_FALSE(is_marked(on));
  }

  NodeHarness cluster_{3};
  test::SeededRandom random_{7};
  LedgerTypes types_;
  size_t ops_ = 0;
  Index last_;
};

TEST(LeapFrom,
     UsesTheWallClockOrALargeStepIfTheClockIsWrong) {  // kPerMs, kClockMinMs, kClockMaxMs, kFar
  EXPECT_EQ(index_jump_target(Index(10), kWallMs), kThen);
  EXPECT_EQ(index_jump_target(Index(kThen.value - 1), kWallMs), kThen);
  // The index may be ahead of the clock after an earlier jump, or the clock was never set.
  EXPECT_EQ(index_jump_target(kThen, kWallMs), Index(1802 * kFar));
  // The wrong backup was restored a moment ago.
  EXPECT_EQ(index_jump_target(Index(10), kWallMs + 1), Index(kThen.value + 1000));
  for (const int64_t wall_ms :
       {int64_t{-5}, int64_t{0}, int64_t{999'999'999'999}, int64_t{1} << 42, INT64_MAX}) {
    EXPECT_EQ(index_jump_target(Index(10), wall_ms), Index(2 * kFar)) << wall_ms;
    EXPECT_EQ(index_jump_target(Index(kFar - 1), wall_ms), Index(2 * kFar)) << wall_ms;
    EXPECT_EQ(index_jump_target(Index(kFar), wall_ms), Index(3 * kFar)) << wall_ms;
  }
}

TEST_F(LeapTest, ANewClusterJumpsOnlyOnce) {
  cluster_.start(1);
  ASSERT_EQ(cluster_.wait_for_leader(), 1u);
  EXPECT_EQ(cluster_.ledger(1).ops.size(), ops_);
  const Index begin = cluster_.node(1).info().applied;
  EXPECT_GT(begin, Index(2 * kFar)) << "the harness has a clock that was never set";
  EXPECT_FALSE(is_marked(disk()));
  cluster_.kill(1);
  cluster_.start(1);
  ASSERT_EQ(cluster_.wait_for_leader(), 1u);
  EXPECT_LT(cluster_.node(1).info().applied, Index(begin.value + 100));
  TestClient client(cluster_, 1);
  ASSERT_TRUE(client.create(1, 2));
  client.command(1, 1);
  cluster_.run(kNsPerSecond);
  ASSERT_TRUE(client.last<wire::Response>());
  EXPECT_GT(client.last<wire::Response>()->index, begin);
}

TEST_F(LeapTest, ACrashAnywhereLeavesTheOldLogOrTheNewOne) {
  bool done = false;
  size_t begun_again = 0;
  for (uint64_t changes = 0; changes < 60 && !done; ++changes) {
    for (uint64_t seed = 1; seed <= 6; ++seed) {
      SCOPED_TRACE(std::to_string(changes) + ", seed " + std::to_string(seed));
      auto disk = this->disk().clone();
      disk->power_off_after(changes);
      {
        auto dir = storage::DataDir::open(*disk, kData, {}, nullptr);
        raft::BootImage image;
        std::vector<std::string> notes;
        if (dir) image = (*dir)->take_boot_image();
        done = dir && leap_if_marked(*disk, kData, **dir, types_, kWallMs, &image, &notes).is_ok();
      }
      Prng prng(changes * 100 + seed);
      disk->crash(prng);
      begun_again += image_of(*disk).entries.empty() ? 0 : 1;
      const Start again = start(*disk, types_);
      ASSERT_TRUE(again.status.is_ok()) << again.status.text();
      EXPECT_EQ(again.image.snapshot->index, kThen);
      expect_leapt(*disk);
    }
  }
  EXPECT_TRUE(done) << "it never came to its end";
  EXPECT_GT(begun_again, 10u);
}

// An earlier release has run on the directory, so clients have already seen the later indexes.
TEST_F(LeapTest, ALogWithLaterOperationsDoesNotJump) {
  rsm::OpsWriter ops;
  ops.add(rsm::Tick{});
  append(disk(), raft::EntryType::ops, ops.take());
  const Start later = start(disk(), types_);
  ASSERT_TRUE(later.status.is_ok()) << later.status.text();
  EXPECT_EQ(later.image.entries.back().index, last_.next());
  EXPECT_FALSE(is_marked(disk()));
}

TEST_F(LeapTest, AMarkerOfAnotherClusterIsIgnored) {
  ASSERT_TRUE(mark_leap(disk(), kData, random_.uuid(), last_).is_ok());
  EXPECT_EQ(start(disk(), types_).image.entries.back().index, last_);
  EXPECT_FALSE(is_marked(disk()));
  // A crash truncated the marker, so no later step had been done.
  ASSERT_TRUE(mark_leap(disk(), kData, random_.uuid(), last_).is_ok());
  ASSERT_TRUE(disk().cut("/data/leap", 20));
  EXPECT_TRUE(start(disk(), types_).status.is_ok());
  EXPECT_FALSE(is_marked(disk()));
}

TEST_F(LeapTest, TheJumpWaitsForAMissingPlugin) {
  struct None final : rsm::TypeSource {
    const raftcs_sm_type_t* find(const std::string&) override { return nullptr; }
    const raftcs_host_t* host() override { return offered; }
    const raftcs_host_t* offered = nullptr;
  } none;
  none.offered = types_.host();
  const Status refused = start(disk(), none).status;
  EXPECT_EQ(refused.code(), RAFTCS_ERR_PLUGIN_LOAD);
  EXPECT_NE(refused.text().find(sim::kLedgerType), std::string::npos) << refused.text();
  EXPECT_TRUE(is_marked(disk()));
  ASSERT_TRUE(start(disk(), types_).status.is_ok());
  expect_leapt(disk());
}

// A node that halts at its first start still writes a leader's no-op and a configuration entry.
TEST_F(LeapTest, TheJumpIsRetriedAfterAStateMachineFailure) {
  types_.faults().applies = 1;
  const Start failed = start(disk(), types_);
  EXPECT_EQ(failed.status.code(), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_NE(failed.status.text().find("failed in apply"), std::string::npos);
  EXPECT_EQ(failed.image.entries.back().index, last_);
  append(disk(), raft::EntryType::noop);
  append(disk(), raft::EntryType::config, image_of(disk()).entries[last_.value - 1].payload);
  const Start later = start(disk(), types_);
  ASSERT_TRUE(later.status.is_ok()) << later.status.text();
  expect_leapt(disk());
}

}  // namespace
}  // namespace raftcs::server::TEST_FILE
