// leader_priority_test.cpp: a member whose plugin file was not yet compared lets others lead.
#include <gtest/gtest.h>

#include "support/node_harness.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

class SecondChoiceTest : public testing::Test {
 protected:
  SecondChoiceTest() : c_(3) {}
  void SetUp() override {
    ASSERT_NE(lead_ = c_.wait_for_leader(), 0u);
    client_ = std::make_unique<TestClient>(c_, lead_);
    ASSERT_TRUE(client_->create(1, 7));
    c_.run(2 * kNsPerSecond);
  }
  // Restarts the node with another file of the ledger's plugin.
  void replace(uint64_t id) {
    c_.kill(id);
    c_.install(id, 2);
    c_.start(id);
    c_.run(kNsPerSecond);
  }
  uint64_t next_leader() {
    c_.kill(lead_);
    return c_.wait_for_leader();
  }

  NodeHarness c_;
  uint64_t lead_ = 0;
  std::unique_ptr<TestClient> client_;
};

TEST_F(SecondChoiceTest, AMemberWithAnUntriedPluginLetsOthersLead) {
  for (int time = 0; time < 20; ++time) {  // one round could pass by chance
    const uint64_t fresh = lead_ % 3 + 1;
    replace(fresh);
    const uint64_t was = lead_;
    lead_ = next_leader();
    EXPECT_NE(lead_, fresh);
    c_.install(fresh, 1);  // for the next time
    c_.kill(fresh);
    c_.start(fresh);
    c_.start(was);
    c_.run(2 * kNsPerSecond);
    lead_ = c_.wait_for_leader();
  }
}

TEST_F(SecondChoiceTest, AMemberWhosePluginWasComparedLeadsLikeTheOthers) {
  int led = 0;
  for (int time = 0; time < 20; ++time) {
    const uint64_t fresh = lead_ % 3 + 1;
    replace(fresh);
    TestClient client(c_, lead_);
    ASSERT_TRUE(client.create(1, 100 + static_cast<uint64_t>(time)));
    client.command(1, 1);
    c_.run(3 * kNsPerSecond);
    const uint64_t was = lead_;
    lead_ = next_leader();
    led += lead_ == fresh ? 1 : 0;
    c_.start(was);
    c_.run(2 * kNsPerSecond);
  }
  EXPECT_GT(led, 0);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
