// lost_end_test.cpp: a single node that has accepted a loss reuses no log index.
#include <gtest/gtest.h>

#include "server/backup/index_jump.hpp"
#include "storage/record.hpp"
#include "support/accept_loss.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class LostEndTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(cluster_.wait_for_leader(), 1u); }

  void work() {
    TestClient client(cluster_, 1);
    ASSERT_TRUE(client.create(1, ++secret_));
    for (uint64_t id = 1; id <= 10; ++id) {
      client.command(1, id);
      cluster_.run(20 * kMs);
    }
    issued_ = cluster_.node(1).info().applied;
  }
  void lose_end() {
    cluster_.kill(1);
    auto dir = storage::DataDir::open(cluster_.disk(1), "/data", {}, nullptr);
    ASSERT_TRUE(dir.is_ok());
    const storage::ScrubTarget last = (*dir)->segments().back();
    dir->reset();
    ASSERT_TRUE(cluster_.disk(1).cut("/data/" + storage::segment_name(last.segment),
                                     last.end - 6 * storage::kSectorBytes));
    accept_loss(cluster_);
  }
  void expect_jump() {
    cluster_.start(1);
    ASSERT_EQ(cluster_.wait_for_leader(), 1u);
    EXPECT_GT(cluster_.node(1).info().applied.value, issued_.value + 1'000'000);
  }

  NodeHarness cluster_{1};
  uint64_t secret_ = 0;
  Index issued_;
};

TEST_F(LostEndTest, PS_14_NoPowerCutSeparatesTheRepairFromTheJump) {
  bool has_opened = false;
  for (uint64_t changes = 0; !has_opened; ++changes) {
    SCOPED_TRACE(changes);
    ASSERT_LT(changes, 100u);
    work();
    lose_end();  // the value that accepted the previous loss is refused
    cluster_.disk(1).power_off_after(changes);
    SeededRandom random(1);
    has_opened =
        server::open_data_dir(cluster_.disk(1), cluster_.options(1), random, nullptr).is_ok();
    Prng prng(changes);
    cluster_.disk(1).crash(prng);
    expect_jump();
  }
}

TEST_F(LostEndTest, PS_14_ALogWithNothingAfterItsSnapshotJumpsToo) {
  work();
  ASSERT_TRUE(cluster_.admin(1, "snapshot").status.is_ok());
  lose_end();
  expect_jump();
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
