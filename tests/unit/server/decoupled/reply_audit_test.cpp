// A majority of replicas overrules the replies of a diverged leader.
#include "tests/unit/server/faulty_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class DivergedLeader : public FaultyCluster {
 protected:
  void diverge() {
    submit();
    buggy_.insert(first_);
    odd_ = submit("odd");
  }
  void settle() { c().run(8 * kNsPerSecond); }
  void expect_outvoted(uint64_t node) {
    EXPECT_TRUE(
        contains(health(node), "diverged at log index " + to_string(odd_) + ": a majority"));
    EXPECT_EQ(total(node), "refused");
  }
  std::string log_of(uint64_t node) {
    std::string all;
    for (const std::string& line : c().lines(node)) all += line + "\n";
    return all;
  }
  void snapshot(uint64_t node) { ASSERT_TRUE(c().admin(node, "snapshot").status.is_ok()); }

  Index odd_;
};

TEST_F(DivergedLeader, HaltsAndTheOthersContinue) {
  start();
  diverge();
  expect_outvoted(first_);
  expect_healthy({second_, third_}, "2");
  settle();
  ASSERT_NE(leader(), first_);
  connect();
  submit();
  EXPECT_EQ(client_->last<wire::Response>().value().result.str(), "3");
  expect_outvoted(first_);
  expect_healthy({second_, third_}, "3");
}

TEST_F(DivergedLeader, EveryWrongReplyIsReported) {
  start();
  c().isolate(third_);
  diverge();
  const Index later = submit();
  EXPECT_EQ(total(second_), "refused") << "one against one";
  c().isolate(third_, false);
  settle();
  EXPECT_TRUE(contains(log_of(second_), "wrong replies at log index " + to_string(odd_) + ", " +
                                            to_string(later) + "."));
  expect_healthy({second_, third_}, "3");
}

TEST_F(DivergedLeader, TheVerdictSurvivesRestartsOfAllMembers) {
  start();
  diverge();
  for (const bool from_snapshots : {false, true}) {
    for (uint64_t node = 1; from_snapshots && node <= 3; ++node) snapshot(node);
    for (uint64_t node = 1; node <= 3; ++node) c().kill(node);
    for (uint64_t node = 1; node <= 3; ++node) c().start(node);
    settle();
    expect_outvoted(first_);
    expect_healthy({second_, third_}, "2");
  }
}

TEST_F(DivergedLeader, RecoversWithTheRightPlugin) {
  start();
  diverge();
  buggy_.clear();
  reboot(first_);
  expect_healthy({1, 2, 3}, "2");
}

TEST_F(DivergedLeader, AVoteSurvivesARestart) {
  start();
  c().kill(third_);
  diverge();
  snapshot(second_);
  reboot(second_);
  c().start(third_);
  settle();
  expect_outvoted(first_);
  expect_healthy({second_, third_}, "2");
}

TEST_F(DivergedLeader, WithAWrongCheckpointStaysHaltedUntilItIsReseeded) {
  start();
  c().isolate(third_);
  diverge();
  submit_and_checkpoint();
  c().isolate(third_, false);
  settle();
  snapshot(first_);
  buggy_.clear();
  reboot(first_);
  expect_outvoted(first_);
  EXPECT_TRUE(contains(health(first_), "member reseed " + std::to_string(first_)));
  lose_disks({first_});
  c().run(3 * kNsPerSecond);
  must({replace(first_, first_)});
  settle();
  expect_healthy({1, 2, 3}, "3");
}

TEST_F(DivergedLeader, AFollowerThatAgreedWithItHaltsToo) {
  start(5);
  buggy_ = {second_};
  diverge();
  settle();
  for (uint64_t node = 1; node <= 5; ++node)
    buggy_.contains(node) ? expect_outvoted(node) : expect_healthy({node}, "2");
}

TEST_F(DivergedLeader, AMinorityOverrulesNothing) {
  start(5);
  buggy_ = {second_, third_};
  submit("odd");
  settle();
  expect_healthy({first_}, "1");
  for (const uint64_t node : buggy_) EXPECT_EQ(total(node), "refused");
}

TEST_F(DivergedLeader, AReplayWithAChangedPluginOverrulesNothing) {
  start();
  submit("odd");
  buggy_ = {second_, third_};
  for (const uint64_t node : buggy_) reboot(node);
  submit();
  settle();
  expect_healthy({first_}, "2");
  for (const uint64_t node : buggy_) EXPECT_EQ(total(node), "refused");
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
