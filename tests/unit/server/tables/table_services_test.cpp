// table_services_test.cpp: what a node does for a table service, without running its code.
#include <gtest/gtest.h>

#include "tests/unit/server/tables/tool_fixture.hpp"

namespace raftcs::test::TEST_FILE {

// The harness checks the rules TS-01 to TS-13 after each iteration.
TEST(TableServices, KeepTheirInvariantsThroughWritesAndAChangeOfLeader) {
  NodeHarness cluster(3);
  const uint64_t first = cluster.wait_for_leader(), second = first % 3 + 1;
  create_table_service(cluster, first, "t");
  TestTool before(cluster, first);
  before.write();
  before.write();
  const uint64_t head = before.listed("state", 0);
  const std::string args = "{\"to\":" + std::to_string(second) + "}";
  ASSERT_TRUE(cluster.admin(first, "transfer", args).status.is_ok());
  ASSERT_EQ(cluster.wait_for_leader(), second);
  TestTool after(cluster, second);
  after.write();
  EXPECT_EQ(after.listed("state", 0), head + 2);  // the new leader has renewed the feed's id
}

// Without code, each command fails in a transaction of its own, and needs no worker.
TEST(TableServices, ARetryGetsItsFirstReplyAfterTheServiceWasReplaced) {
  NodeHarness cluster;
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  TestClient client(cluster, 1);
  ASSERT_TRUE(client.create(1, 1));
  const auto status_of = [&](const char* payload) {
    client.clear();
    client.send(wire::Request{1, RequestId(1), RequestId(1), "t", Bytes::copy(payload)});
    cluster.run(100 * kMs);
    const std::vector<wire::RequestError> errors = client.all<wire::RequestError>();
    EXPECT_EQ(errors.size(), 1u);
    return errors.at(0).status;
  };
  create_table_service(cluster, 1, "t");
  EXPECT_EQ(status_of("first"), RAFTCS_ERR_PLUGIN_FAILED);
  ASSERT_TRUE(cluster.admin(1, "service_drop", R"({"name":"t","dry_run":false})").status.is_ok());
  create_table_service(cluster, 1, "t");
  EXPECT_EQ(status_of("first"), RAFTCS_ERR_PLUGIN_FAILED);
  EXPECT_EQ(status_of("other"), RAFTCS_ERR_MISUSE);
}

TEST(TableServices, AQuietClusterLogsTheTimeWhileItHasOneAndDiskSpace) {
  NodeHarness cluster(1, [](server::Options& o) { o.disk_reserve_bytes = 4 << 20; });
  ASSERT_EQ(cluster.wait_for_leader(), 1u);
  const auto entries_in_20_s = [&] {
    cluster.run(12 * kNsPerSecond);  // to notice the disk's state
    const Index before = cluster.node(1).info().commit;
    cluster.run(20 * kNsPerSecond);
    return cluster.node(1).info().commit - before;
  };
  EXPECT_EQ(entries_in_20_s(), 0u);
  create_table_service(cluster, 1, "t");
  EXPECT_EQ(entries_in_20_s(), 4u);
  cluster.disk(1).set_capacity(cluster.disk(1).used_bytes() + (10 << 10));
  EXPECT_EQ(entries_in_20_s(), 0u);
  cluster.disk(1).set_capacity(std::nullopt);
  EXPECT_EQ(entries_in_20_s(), 4u);
  ASSERT_TRUE(cluster.admin(1, "service_drop", R"({"name":"t","dry_run":false})").status.is_ok());
  EXPECT_EQ(entries_in_20_s(), 0u);
}

TEST(TableServices, AStopWaitsForNoSnapshotAndWarnsOfNoReplay) {
  NodeHarness cluster(1, [](server::Options& o) { o.auto_services = false; });
  create_table_service(cluster, cluster.wait_for_leader(), "t");
  TestTool(cluster, 1).write();
  cluster.slow_snapshots(1, 60 * kNsPerSecond);
  cluster.node(1).begin_stop(cluster.now());
  EXPECT_TRUE(cluster.run_until([&] { return cluster.stopped(1); }, kNsPerSecond));
  cluster.run(11 * kNsPerSecond);
  EXPECT_EQ(count_log_lines(cluster, 1, "replays"), 0u);
}

}  // namespace raftcs::test::TEST_FILE
