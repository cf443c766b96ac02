// health_check_test.cpp: what `raftcs status --check` makes of what the servers answer.
#include "cli/cluster/health_check.hpp"

#include <gtest/gtest.h>

#include "answers.hpp"

namespace tools::TEST_FILE {
namespace {

TEST(Judgement, AHealthyClusterIsOk) {
  EXPECT_EQ(judge(healthy(3)).line(), "OK: 3 of 3 voters, member 1 leads in term 4");
  EXPECT_EQ(judge(healthy(1)).level, Level::good);
  EXPECT_EQ(judge(healthy(2)).level, Level::good);
}

TEST(Judgement, AnUnreachableMemberIsAWarning) {
  auto nodes = healthy(5);
  lose(nodes, 3, 12'500);
  EXPECT_EQ(judge(nodes).line(), "WARNING: member 3 is unreachable from the leader for 12 s");
  lose(nodes, 4, 900);
  EXPECT_EQ(
      judge(nodes).line(),
      "WARNING: member 3 is unreachable from the leader for 12 s; member 4 is unreachable from the "
      "leader; 3 of 5 voters are healthy: one more loss stops the cluster");
}

TEST(Judgement, ReportsWhetherAClusterWithAWitnessToleratesALoss) {
  auto nodes = healthy(3);
  for (NodeAnswer& node : nodes) node.status["members"][2]["witness"] = true;
  nodes[0].status["minority_may_fail"] = true;
  EXPECT_EQ(judge(nodes).line(),
            "OK: 3 of 3 voters, member 1 leads in term 4; any one may be lost");
  nodes[0].status["minority_may_fail"] = false;
  EXPECT_EQ(judge(nodes).line(),
            "WARNING: no other member may be lost now: recent writes may have only one copy");
  lose(nodes, 2, 1'200);
  EXPECT_EQ(judge(nodes).line(),
            "WARNING: member 2 is unreachable from the leader for 1 s; 2 of 3 voters are healthy: "
            "one more loss stops the cluster");
}

// The leader reaches both followers, but they could not elect its successor.
TEST(Judgement, FollowersThatCannotConnectAreAWarning) {  // kCutMs
  auto nodes = healthy(3);
  nodes[0].status["members"][2]["peer_address"] = "tcp://c:7101";
  nodes[1].status["unconnected"] = {{{"id", 3}, {"for_ms", 2'999}, {"why", "no key"}}};
  EXPECT_EQ(judge(nodes).level, Level::good);
  nodes[1].status["unconnected"][0]["for_ms"] = 3'000;
  EXPECT_EQ(judge(nodes).line(),
            "WARNING: member 2 cannot connect to member 3 at tcp://c:7101 (no key): if the leader "
            "is lost, they cannot elect another together");
  EXPECT_TRUE(judge(nodes).may_pass) << "member 3 may have come back just now";
  lose(nodes, 3, 5'000);
  EXPECT_EQ(judge(nodes).line().find("cannot connect"), std::string::npos) << "it is down";
}

TEST(Judgement, FaultToleranceIsNotTakenFromTheLeaderAlone) {
  const auto said = [](const auto& change) {
    auto nodes = healthy(3);
    nodes[0].status["minority_may_fail"] = true;
    change(nodes[1]);
    return endurance_of(nodes, nodes[0].status);
  };
  EXPECT_EQ(said([](NodeAnswer& node) { node.status["health_level"] = 1; }), "any one may be lost");
  EXPECT_EQ(said([](NodeAnswer& node) { node.status["health_level"] = 2; }),
            "no other member may be lost now: member 2 is unhealthy");
  EXPECT_EQ(said([](NodeAnswer& node) { node.reachable = false; }),
            "it is not known whether a member may be lost: member 2 does not answer here");
  const auto cut = [](NodeAnswer& node) {
    node.status["unconnected"] = {{{"id", 3}, {"for_ms", 9'000}}};
  };
  EXPECT_TRUE(said(cut).starts_with("no other member may be lost now: member 2 cannot connect"));
}

TEST(Judgement, FourVotersAndAWitnessHaveMoreThanOneCopy) {
  auto nodes = healthy(5);
  nodes[0].status["minority_may_fail"] = true;
  EXPECT_EQ(endurance_of(nodes, nodes[0].status), "any 2 may be lost");
  nodes[0].status["minority_may_fail"] = false;
  EXPECT_EQ(endurance_of(nodes, nodes[0].status),
            "a member is missing or catching up: another loss may stop the cluster");
}

TEST(Judgement, TwoLeadersOrTwoClustersAreCritical) {
  auto nodes = healthy(3);
  nodes[1].status["role"] = "leader";
  nodes[1].status["serving"] = true;
  Judgement found = judge(nodes);
  EXPECT_EQ(found.level, Level::critical);
  EXPECT_NE(found.line().find("2 servers lead: 1 (tcp://127.0.0.1:7001), 2"), std::string::npos);
  nodes[1].status["cluster"] = "fedcba9876543210";
  EXPECT_NE(judge(nodes).line().find("these servers are 2 clusters: 01234567 of 1"),
            std::string::npos)
      << judge(nodes).line();
  // A leader that has lost its quorum and not yet stepped down is not a second leader.
  nodes = healthy(3);
  nodes[1].status["role"] = "leader";
  nodes[1].status["quorum"] = false;
  EXPECT_EQ(judge(nodes).level, Level::good);
}

TEST(Judgement, NoLeaderOrNoAnswerIsCritical) {
  auto nodes = healthy(3);
  nodes[0] = {address(1), false, "no answer", Json::object(), false};
  Judgement found = judge(nodes);
  EXPECT_EQ(found.level, Level::critical);
  EXPECT_NE(found.line().find("no leader; 2 of 3 members answer"), std::string::npos);
  for (NodeAnswer& node : nodes) node.reachable = false;
  EXPECT_EQ(judge(nodes).line(), "CRITICAL: no server answers");
}

TEST(Judgement, ALeaderThatIsUnreachableFromHereIsCritical) {
  auto nodes = healthy(3);
  nodes[0] = {address(1), false, "no answer", Json::object(), false};
  nodes[1].status["leader"] = nodes[2].status["leader"] = 1;
  EXPECT_EQ(judge(nodes).line(),
            "CRITICAL: member 1 leads, as members 2, 3 report, but does not answer here; "
            "tcp://127.0.0.1:7001 does not answer");
}

TEST(Judgement, ARelayedLeaderIsAWarning) {
  auto nodes = healthy(3);
  nodes[0].relayed = true;
  EXPECT_EQ(judge(nodes).line(),
            "WARNING: commands go to the leader through another member: member 1 "
            "(tcp://127.0.0.1:7001) does not answer here");
}

TEST(Judgement, AFullDiskIsAWarningAndAFullMajorityIsCritical) {
  auto nodes = healthy(3);
  nodes[2].status["health"] = "/data has 5 bytes free\nand more";
  nodes[2].status["health_level"] = 2;
  EXPECT_EQ(judge(nodes).line(),
            "WARNING: 2 of 3 voters are healthy: one more loss stops the cluster; member 3: "
            "/data has 5 bytes free and more");
  nodes[1].status["health_level"] = 2;
  nodes[1].status["health"] = "full";
  EXPECT_EQ(judge(nodes).level, Level::critical);
}

TEST(Judgement, AHaltedServiceIsNoLostQuorum) {
  auto nodes = healthy(3);
  const auto halt = [&nodes](size_t i, const char* kind, const char* service) {
    nodes[i].status.update({{"health", "halted"}, {"health_level", 2}});
    nodes[i].status["troubles"] = {{{"kind", kind}, {"level", 2}, {"service", service}}};
  };
  halt(1, "service", "shop");
  EXPECT_EQ(judge(nodes).line(), "WARNING: member 2: halted");
  halt(2, "service", "shop");
  EXPECT_EQ(judge(nodes).findings[0].text,
            "service 'shop' is unhealthy on 2 of 3 voters; the cluster has its quorum");
  EXPECT_EQ(judge(nodes).level, Level::critical);
  for (const size_t i : {0u, 1u, 2u}) halt(i, "stalled", "");
  EXPECT_EQ(judge(nodes).findings[0].text,
            "the cluster has its quorum, but 3 of 3 voters are unhealthy");
  halt(0, "halted", "");
  nodes[0].status.update({{"serving", false}, {"quorum", true}});
  EXPECT_EQ(judge(nodes).findings[0].text,
            "member 1 leads and has a quorum, but has halted and serves nothing");
}

TEST(Judgement, NamesAMemberOrWitnessThatLacksTheLowestLevel) {  // kLowestLevel
  auto nodes = healthy(3);
  nodes[2].status["witness"] = true;
  for (NodeAnswer& node : nodes) node.status["level_max"] = 12;
  EXPECT_EQ(judge(nodes).level, Level::good);
  nodes[1].status["level_max"] = 11;
  nodes[2].status["level_max"] = 7;
  EXPECT_EQ(judge(nodes).line(),
            "WARNING: member 2 supports feature levels up to 11, but 12 is needed: upgrade raftcs "
            "there; member 3 supports feature levels up to 7, but 12 is needed: upgrade raftcs "
            "there");
}

// Rolling restarts wait for this condition.
TEST(Converged, RequiresAServingLeaderAndEqualHealthyMembers) {
  auto good = healthy(3);
  for (NodeAnswer& node : good) {
    node.status["leader"] = 1;
    node.status["commit"] = node.status["applied"] = 9;
    node.status["state_hash"] = {{"index", 9}, {"hash", "abc"}};
  }
  EXPECT_TRUE(converged(good));
  EXPECT_FALSE(converged({}));
  const auto breaks = [&](size_t node, const char* field, const Json& value) {
    auto nodes = good;
    nodes[node].status[field] = value;
    return !converged(nodes);
  };
  EXPECT_TRUE(breaks(0, "role", "follower"));  // nobody leads
  EXPECT_TRUE(breaks(0, "quorum", false));
  EXPECT_TRUE(breaks(0, "serving", false));
  EXPECT_TRUE(breaks(2, "leader", 0));
  EXPECT_TRUE(breaks(2, "applied", 8));
  EXPECT_TRUE(breaks(1, "state_hash", {{"index", 9}, {"hash", "abd"}}));
  for (const char* kind : {"service", "quarantined", "diverged"})
    EXPECT_TRUE(breaks(1, "troubles", Json::array({{{"kind", kind}, {"text", "why"}}}))) << kind;
  EXPECT_FALSE(breaks(1, "troubles", Json::array({{{"kind", "slow_disk"}, {"text", "why"}}})));
  EXPECT_TRUE(breaks(2, "services", Json::array({{{"name", "sql"}, {"behind", true}}})));
  EXPECT_FALSE(breaks(2, "services", Json::array({{{"name", "sql"}}})));
  auto silent = good;
  lose(silent, 3, 0);
  EXPECT_FALSE(converged(silent));
  silent.pop_back();  // member 3 was not asked
  EXPECT_FALSE(converged(silent));
  good.push_back(good[0]);  // two names of one server
  EXPECT_TRUE(converged(good));
}

TEST(CatchUp, MembersNeedOnlyWhatWasCommittedAMomentAgo) {  // kCatchUpLagMaxMs
  const auto at = [](uint64_t leaders, uint64_t others, const char* hash = "abc") {
    auto nodes = healthy(3);
    for (size_t i = 0; i < nodes.size(); ++i) {
      const uint64_t index = i == 0 ? leaders : others;
      nodes[i].status["leader"] = 1;
      nodes[i].status["commit"] = nodes[i].status["applied"] = index;
      nodes[i].status["state_hash"] = {{"index", index}, {"hash", i == 0 ? "abc" : hash}};
    }
    return nodes;
  };
  EXPECT_TRUE(CatchUp().is_complete(at(9, 9), 0));
  EXPECT_FALSE(CatchUp().is_complete(at(9, 9, "abd"), 0));
  CatchUp wait;
  EXPECT_FALSE(wait.is_complete(at(100, 10), 0));
  EXPECT_FALSE(wait.is_complete(at(300, 100), 2001));  // it is still far behind
  EXPECT_FALSE(wait.is_complete(at(400, 299), 3000));
  EXPECT_TRUE(wait.is_complete(at(500, 300, "abd"), 4001));
  auto silent = at(500, 500);
  lose(silent, 3, 0);
  EXPECT_FALSE(wait.is_complete(silent, 4001));
}

}  // namespace
}  // namespace tools::TEST_FILE
