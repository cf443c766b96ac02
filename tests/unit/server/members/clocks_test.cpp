// The leader reports a wrong wall clock on any member, including itself.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "support/node_harness.hpp"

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
