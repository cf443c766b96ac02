// The leader reports a wrong wall clock on any member, including itself.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "../membership_fixture.hpp"
#include "support/node_harness.hpp"
#include "support/peer_bodies.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using nlohmann::json;

constexpr DurationNs kLooksNs = 16 * kNsPerSecond;  // long enough for two checks that agree

size_t lines_with(NodeHarness& c, uint64_t id, const std::string& text) {
  size_t count = 0;
  for (const std::string& line : c.lines(id)) count += line.find(text) != std::string::npos ? 1 : 0;
  return count;
}

TEST(ClocksTest, TheMemberWithTheDeviatingClockIsReported) {
  for (const bool is_leader : {false, true}) {
    NodeHarness c(3);
    const uint64_t leader = c.wait_for_leader();
    ASSERT_NE(leader, 0u);
    const auto clocks = [&] { return json::parse(c.admin(leader, "status").json).at("clocks"); };
    c.run(kLooksNs);
    EXPECT_EQ(clocks(), json::array());
    const uint64_t wrong = is_leader ? leader : leader % 3 + 1;
    c.wall_ahead_ms[wrong] = -300'000;
    c.run(kLooksNs);
    ASSERT_EQ(clocks().size(), 1u) << clocks().dump();
    EXPECT_EQ(clocks()[0]["id"], wrong);
    EXPECT_NEAR(clocks()[0]["ahead_ms"].get<int64_t>(), -300'000, 100);
    const std::string whose = "the clock of member " + std::to_string(wrong);
    EXPECT_EQ(lines_with(c, leader, whose + " is 300 s behind those of the others"), 1u);
    EXPECT_EQ(lines_with(c, leader, "the clock of member"), 1u);

    c.wall_ahead_ms.clear();
    c.run(kLooksNs);
    EXPECT_EQ(clocks(), json::array());
    EXPECT_EQ(lines_with(c, leader, whose + " agrees with those of the others again"), 1u);
  }
}

// Without a majority, the leader's clock is the reference.
TEST(ClocksTest, InAClusterOfTwoTheFollowerIsReported) {
  NodeHarness c(2);
  const uint64_t leader = c.wait_for_leader();
  ASSERT_NE(leader, 0u);
  c.wall_ahead_ms[leader] = 3'600'000;
  c.run(kLooksNs);
  EXPECT_EQ(lines_with(c, leader,
                       "the clock of member " + std::to_string(3 - leader) +
                           " is 60 min behind those of the others"),
            1u);
}

TEST(ClocksTest, ASkewOfTwoSecondsIsReported) {  // kClockOffMs
  NodeHarness c(3);
  const uint64_t leader = c.wait_for_leader();
  ASSERT_NE(leader, 0u);
  c.wall_ahead_ms[leader] = 1'900;  // leaves a margin for the network delay
  c.run(kLooksNs);
  EXPECT_EQ(lines_with(c, leader, "the clock of member"), 0u);
  c.wall_ahead_ms[leader] = 2'100;
  c.run(kLooksNs);
  EXPECT_EQ(lines_with(c, leader, " is 2 s ahead of those of the others"), 1u);
}

TEST(ClocksTest, ADelayedFrameIsNotReportedAsClockSkew) {
  NodeHarness c(3);
  const uint64_t leader = c.wait_for_leader();
  ASSERT_NE(leader, 0u);
  c.run(kLooksNs);
  c.wall_ahead_ms[leader % 3 + 1] = -4'000;  // for one check
  c.run(5 * kNsPerSecond);
  c.wall_ahead_ms.clear();
  c.run(kLooksNs);
  EXPECT_EQ(lines_with(c, leader, "the clock of member"), 0u);
}

// The member with the wrong clock takes over from a leader that then is unreachable.
class WrongLeaderTest : public MembershipTest {
 protected:
  static constexpr int64_t kErrorMs = 3'600'000;

  void take_over(uint64_t wrong) {
    const uint64_t former = leader();
    c().after_lanes = [this, wrong, former](uint64_t) {  // before it can report its time
      if (leads(wrong)) c().isolate(former);
    };
    (void)c().admin(former, "transfer", json{{"to", wrong}}.dump());
    ASSERT_EQ(leader(), wrong);
    c().run(kLooksNs);
  }
  bool leads(uint64_t id) { return c().node(id).raft().role() == raft::Role::leader; }
  void expect_blames_itself(uint64_t wrong) {
    const std::string blame = "the clock of member " + std::to_string(wrong) + " is 60 min ahead";
    EXPECT_EQ(lines_with(c(), wrong, blame), 1u);
    EXPECT_EQ(lines_with(c(), wrong, "the clock of member"), 1u);
    EXPECT_EQ(lines_with(c(), wrong, "may be the wrong one"), 0u);
  }
  // Drops the majority's time on its way to the member, either while it leads or while it follows.
  void withhold_majority_time(uint64_t id, bool while_leading) {
    c().loses = [this, id, while_leading](uint64_t, std::string_view frame) {
      wire::PeerEnvelope envelope;
      wire::PeerContact contact;
      wire::DecodeError error;
      return wire::decode_peer_as(Bytes::copy(frame), {}, &envelope, &contact, &error) &&
             contact.reason == wire::ContactReason::time_of_day && contact.index == Index(1) &&
             envelope.to == NodeId(id) && leads(id) == while_leading;
    };
  }
};

TEST_F(WrongLeaderTest, BlamesItsOwnClockWhileAMemberIsDown) {
  found(3);
  const uint64_t wrong = follower();
  c().wall_ahead_ms[wrong] = kErrorMs;
  c().run(kLooksNs);
  take_over(wrong);
  expect_blames_itself(wrong);
}

TEST_F(WrongLeaderTest, KnowsTheMajoritysTimeRightAfterJoining) {
  found(2);
  c().run(kLooksNs);
  c().wall_ahead_ms[3] = kErrorMs;
  ASSERT_EQ(c().start_joiner(), 3u);
  withhold_majority_time(3, true);  // as followers of release 0.8 do
  must({addresses(one("add", 3), 3)});
  must({one("promote", 3)});
  take_over(3);
  expect_blames_itself(3);
}

TEST_F(WrongLeaderTest, LearnsTheMajoritysTimeFromAFollowerAfterARestart) {
  found(3);
  const uint64_t wrong = follower();
  c().run(kLooksNs);
  c().kill(wrong);
  c().wall_ahead_ms[wrong] = kErrorMs;
  withhold_majority_time(wrong, false);
  c().start(wrong);
  c().run(kNsPerSecond);
  take_over(wrong);
  expect_blames_itself(wrong);
}

TEST_F(WrongLeaderTest, AdmitsThatItCannotTellWithoutAMajority) {
  found(3);
  c().run(300 * kMs);  // all have greeted each other, and none leads yet
  c().kill(3);
  c().wall_ahead_ms[1] = kErrorMs;
  const uint64_t id = leader();
  c().run(kLooksNs);
  EXPECT_EQ(lines_with(c(), id, "this leader's clock may be the wrong one"), 1u);
}

TEST(ClocksTest, MalformedTimesAreIgnored) {  // kDigitsMax
  NodeHarness c(2);
  const uint64_t leader = c.wait_for_leader();
  ASSERT_NE(leader, 0u);
  c.run(kLooksNs);
  const json sender = json::parse(c.admin(3 - leader, "status").json);
  wire::PeerEnvelope envelope{{}, NodeId(3 - leader), NodeId(leader), {}};
  ASSERT_TRUE(Uuid::parse(sender["cluster"].get<std::string>(), &envelope.cluster));
  ASSERT_TRUE(Uuid::parse(sender["incarnation"].get<std::string>(), &envelope.incarnation));
  for (const char* text :
       {"", "soon", "12 ", "1e9", "-", "1000000000000000", "99999999999999999999"}) {
    c.node(leader).peer_frame(
        wire::encode_peer_contact(envelope,
                                  {"tcp://x:1", wire::ContactReason::time_of_day, {}, text}),
        c.now());
    c.run(kLooksNs);
  }
  EXPECT_EQ(lines_with(c, leader, "the clock of member"), 0u);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
