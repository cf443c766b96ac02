// tool_calls_test.cpp: the pins and the calls of `raftcs table` on a node.
#include "server/monitor/prometheus.hpp"
#include "tables/admin/tool_reader.hpp"
#include "tests/unit/server/tables/tool_fixture.hpp"

namespace raftcs::test::TEST_FILE {
namespace {

using tables::ToolReader;

void move_leadership_away_and_back(NodeHarness& cluster, uint64_t leader) {
  const uint64_t other = leader % 3 + 1;
  for (const auto& [from, to] : {std::pair(leader, other), std::pair(other, leader)}) {
    const std::string args = "{\"to\":" + std::to_string(to) + "}";
    ASSERT_TRUE(cluster.admin(from, "transfer", args).status.is_ok());
    ASSERT_EQ(cluster.wait_for_leader(), to);
  }
}

TEST(ToolPins, OfAnEarlierLeadershipBlockNoReaderAndExpire) {
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader();
  create_table_service(cluster, leader, "t");
  for (uint64_t holder = 1; holder <= ToolReader::kPinsMax; ++holder)
    TestTool(cluster, leader).listed("state", holder);
  move_leadership_away_and_back(cluster, leader);

  TestTool tool(cluster, leader);
  EXPECT_EQ(tool.query("export", {9}).app_code, 0);
  cluster.run(ToolReader::kKeptForNs + 2 * kNsPerSecond);
  EXPECT_EQ(tool.listed("pins", 0), 1u);
}

TEST(ToolPins, LastIfTheirReaderContinuesWhenLeadershipReturns) {
  NodeHarness cluster(3);
  const uint64_t leader = cluster.wait_for_leader();
  create_table_service(cluster, leader, "t");
  const uint64_t state = TestTool(cluster, leader).listed("state", 1);
  move_leadership_away_and_back(cluster, leader);

  TestTool tool(cluster, leader);
  tool.write();
  // It has read no page yet, so none follows.
  EXPECT_EQ(tool.query("read_next", {1, state}).app_code, -RAFTCS_ERR_NOT_FOUND);
  cluster.run(ToolReader::kKeptForNs + 2 * kNsPerSecond);
  EXPECT_EQ(tool.query("read_next", {1, state}).app_code, -RAFTCS_ERR_NOT_FOUND);
}

TEST(ToolCalls, AreNoCallsOfMethods) {
  NodeHarness cluster;
  create_table_service(cluster, cluster.wait_for_leader(), "t");
  TestTool tool(cluster, 1);
  tool.write();
  tool.listed("state", 0);
  EXPECT_NE(tool.query("changes", {}).app_code, 0);
  const std::string metrics = prometheus_text(cluster.node(1).facts(cluster.now()), {});
  for (const std::string kind : {"command", "query"})
    EXPECT_NE(metrics.find("raftcs_service_call_duration_seconds_count{service=\"t\",kind=\"" +
                           kind + "\",method=\"(other)\"} 0\n"),
              std::string::npos)
        << kind;
  EXPECT_NE(metrics.find("\nraftcs_query_duration_seconds_count 2\n"), std::string::npos);
}

}  // namespace
}  // namespace raftcs::test::TEST_FILE
