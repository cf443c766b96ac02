// leader_priority_test.cpp: a member whose plugin file was not yet compared lets others lead.
#include <gtest/gtest.h>

#include <algorithm>

#include "raft/membership.hpp"
#include "support/node_harness.hpp"
#include "wire/peer_frame.hpp"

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

  // Gives the leader a report of the follower, with a number from src/wire/README.md.
  void report(uint64_t follower, uint64_t number) {
    const raft::Membership& members = c_.node(lead_).raft().membership();
    const wire::PeerEnvelope envelope{cluster_id(), NodeId(follower), NodeId(lead_),
                                      raft::find_member(members, NodeId(follower))->incarnation};
    const wire::PeerContact contact{"", wire::ContactReason::second_choice, Index(number), ""};
    c_.node(lead_).peer_frame(wire::encode_peer_contact(envelope, contact), c_.now());
  }
  // The log grows while a session is open, so this waits until the client's has expired.
  void become_idle() {
    c_.run(20 * kNsPerSecond);
    ASSERT_EQ(comparisons_within(2 * kNsPerSecond), 0);
  }
  Uuid cluster_id() { return frames_within(500 * kMs).at(0).envelope.cluster; }
  std::vector<wire::PeerFrame> frames_within(DurationNs time_ns) {
    std::vector<wire::PeerFrame> frames;
    c_.loses = [&frames](uint64_t, std::string_view frame) {
      wire::DecodeError error;
      frames.push_back(wire::decode_peer_frame(Bytes::copy(frame), {}, &error).value());
      return false;
    };
    c_.run(time_ns);
    c_.loses = nullptr;
    return frames;
  }
  int64_t comparisons_within(DurationNs time_ns) {
    return std::ranges::count_if(frames_within(time_ns), [](const wire::PeerFrame& frame) {
      const auto* check = std::get_if<wire::PeerCheck>(&frame.body);
      return check != nullptr && check->kind == wire::CheckKind::ask;
    });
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

constexpr uint64_t kOnTrial = uint64_t{1} << 32;
constexpr uint64_t kOneFault = 1;  // with or without a trial

TEST_F(SecondChoiceTest, AFaultDoesNotImproveTheRankOfAVoterOnTrial) {
  const uint64_t faulty = lead_ % 3 + 1, healthy = faulty % 3 + 1;
  report(faulty, kOneFault);
  report(healthy, kOnTrial);
  ASSERT_TRUE(c_.admin(lead_, "transfer", "{}").status.is_ok());
  EXPECT_EQ(c_.wait_for_leader(), healthy);
}

TEST_F(SecondChoiceTest, ADrainStartsNoComparisonInAnIdleCluster) {
  become_idle();
  ASSERT_TRUE(c_.admin(lead_ % 3 + 1, "drain").status.is_ok());
  EXPECT_EQ(comparisons_within(4 * kNsPerSecond), 0);
}

TEST_F(SecondChoiceTest, APossibleTrialStartsComparisonsInAnIdleCluster) {
  become_idle();
  for (const uint64_t number : {kOnTrial, kOneFault}) {
    report(lead_ % 3 + 1, number);
    EXPECT_GT(comparisons_within(2 * kNsPerSecond), 0) << number;
  }
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
